package load

import (
	"context"
	"math/rand/v2"
	"time"
)

// tick is how often calls fall due. Waking the process for each call would cost more than most calls do.
const tick = time.Millisecond

// paced makes t.Rate calls a second, however long they take. A call's latency counts from when it was
// due, so a product that stalls is charged for every call that had to wait.
func paced(ctx context.Context, t Task, length time.Duration, call Call) (Outcome, error) {
	dueBy := func(d time.Duration) int { return int(t.Rate * min(d, length).Seconds()) }
	due := make(chan time.Time, dueBy(length)) // holds all calls, so that the clock never waits
	start := time.Now()
	alarm, err := NewAlarm()
	if err != nil {
		return Outcome{}, err
	}
	ticked := make(chan error, 1)
	go func() { // ends when all calls are due
		defer close(due)
		defer alarm.Close()
		var err error
		for sent, at := 0, tick; sent < cap(due) && err == nil; at += tick {
			err = alarm.SleepUntil(start.Add(at))
			for ; sent < dueBy(at); sent++ {
				due <- start.Add(at)
			}
		}
		ticked <- err
	}()
	o, err := run(ctx, t.Callers, length+catchUp, func(ctx context.Context, rnd *rand.Rand) (time.Time, error) {
		at, ok := <-due
		if !ok {
			return at, ErrEnough
		}
		late := time.Since(at)
		began, err := call(ctx, rnd)
		return began.Add(-late), err
	})
	if err != nil {
		return o, err
	}
	if o.Ops < uint64(cap(due)) {
		return o, errBehind
	}
	return o, <-ticked
}
