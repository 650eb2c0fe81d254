package requestctx

import (
	"context"
	"errors"
	"time"
)

var errUnreadable = errors.New("the private fields of package context have changed")

// Check returns an error if Recycled or Keep cannot see through the contexts of this version of Go.
func Check() error { return check(context.WithValue) }

// probe counts as a pooled object.
type probe struct{ WithLocals }

// check puts a pooled and a plain value below each kind of standard context. Keep must leave out only the first.
func check(withValue func(parent context.Context, key, value any) context.Context) (err error) {
	defer func() {
		if recover() != nil { // reflect panics at a field of an unexpected kind
			err = errUnreadable
		}
	}()
	type key string
	ctx := withValue(context.Background(), key("pooled"), new(probe))
	ctx = withValue(ctx, key("plain"), true)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	ctx, stopTimer := context.WithTimeout(ctx, time.Hour)
	defer stopTimer()
	kept, _ := Keep(ctx)
	if kept.Value(key("pooled")) != nil || kept.Value(key("plain")) == nil {
		return errUnreadable
	}
	return nil
}
