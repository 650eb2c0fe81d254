package fleet

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Run runs a script, and returns the error with which Must has ended it.
func Run(script func()) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case failure:
			err = p.error
		default:
			panic(p)
		}
	}()
	script()
	return nil
}

type failure struct{ error }

// Must ends the script that runs in this goroutine, unless err is nil.
func Must(err error) {
	if err != nil {
		panic(failure{err})
	}
}

// Pause waits, or ends the script with ctx.
func Pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
		Must(ctx.Err())
	}
}

// Await waits until ok returns true, and returns how long that took, in milliseconds. After the
// limit it ends the script with an error that says what is wrong.
func Await(ctx context.Context, limit time.Duration, what string, ok func() (bool, error)) time.Duration {
	begin := time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		done, err := ok()
		if done && err == nil {
			return time.Since(begin).Round(time.Millisecond)
		}
		select {
		case <-time.After(5*time.Millisecond + time.Since(begin)/20): // asking takes CPU time from the nodes
		case <-ctx.Done():
			Must(errors.Join(fmt.Errorf("after %v %s: %w", time.Since(begin).Round(time.Second), what, ctx.Err()), err))
		}
	}
}
