package node

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/retry"
)

// The pause between two attempts doubles from firstRetry to lastRetry.
const (
	firstRetry = 10 * time.Millisecond
	lastRetry  = 100 * time.Millisecond
)

// timing is when an attempt begins, and when its call must end. Both are on the node's clock.
type timing struct {
	now, deadline time.Duration
	patience      time.Duration // after which a hedged read counts as slow; 0: it is not hedged
}

func (t timing) left() time.Duration { return t.deadline - t.now }

// timingFromNow returns the timing of a call that begins now.
func (n *Node) timingFromNow(ctx context.Context, writeTimeout time.Duration) timing {
	now := n.clock.Uptime()
	return timing{now: now, deadline: now + n.timeoutWith(ctx, writeTimeout)}
}

// timeout is how long a call may take.
func (n *Node) timeout(ctx context.Context) time.Duration { return n.timeoutWith(ctx, 0) }

// timeoutWith is how long a call may take that has a WriteTimeout, or 0 for none.
func (n *Node) timeoutWith(ctx context.Context, writeTimeout time.Duration) time.Duration {
	t := max(n.cfg.RequestTimeout, writeTimeout)
	if d, ok := ctx.Deadline(); ok {
		t = min(t, time.Until(d))
	}
	return t
}

// outcome is how an attempt has ended. The zero outcome is final. The loop fills in its Past.
type outcome struct {
	retry.Attempt
	view *members.View // has the table that the attempt went by
}

// repeat is the loop of every call that may need several attempts: calls on a key, listings, counts,
// a client's clears, and deletions that go on in the background. Only retry.Attempt.Again decides whether
// another attempt follows. The loop keeps *past up to date.
//
// repeat returns nil after a final attempt, even a failed one. Otherwise it returns why it gave up:
// the error of ctx, ErrClosed or ErrTimeout.
func (n *Node) repeat(ctx context.Context, when timing, past *retry.Past, attempt func(timing) outcome) error {
	for pause := firstRetry; ; pause = min(2*pause, lastRetry) {
		last := attempt(when)
		last.Past = *past
		again, next := last.Again()
		*past = next
		if !again {
			return nil
		}
		n.await(ctx, last.view, min(pause, when.deadline-n.clock.Uptime()))
		if err := n.interrupted(ctx); err != nil {
			return err
		}
		when.now = n.clock.Uptime()
		if when.now >= when.deadline {
			return failure.ErrTimeout
		}
	}
}

// readsAgain reports whether the read before a write is made again. timeLeft is about the write.
func readsAgain(err error, timeLeft bool) bool {
	again, _ := retry.Attempt{Call: retry.Preparation, Err: err, TimeLeft: timeLeft}.Again()
	return again
}

// interrupted returns the error of ctx if that has ended, or else ErrClosed if the node has.
func (n *Node) interrupted(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if n.tasks.Context().Err() != nil {
		return failure.ErrClosed
	}
	return nil
}

// await waits until another table replaces v, at most for that time.
func (n *Node) await(ctx context.Context, v *members.View, atMost time.Duration) {
	t := time.NewTimer(max(atMost, 0))
	defer t.Stop()
	select {
	case <-v.Replaced:
	case <-t.C:
	case <-ctx.Done():
	case <-n.tasks.Context().Done():
	}
}

// WriteTimeout returns a time that outlasts a failover among the present members.
func (n *Node) WriteTimeout() time.Duration { return n.members.View().Times.WriteTimeout() }

// ended returns the error of a call whose context, or node, has ended.
func (n *Node) ended(ctx context.Context) error {
	if n.tasks.Context().Err() != nil {
		return failure.ErrClosed
	}
	return fmt.Errorf("%w: %w", failure.ErrUnavailable, ctx.Err())
}

// timer returns a timer that fires after d. Give it back with stopTimer.
func (n *Node) timer(d time.Duration) *time.Timer {
	t, ok := n.timers.Get().(*time.Timer)
	if !ok {
		return time.NewTimer(d)
	}
	t.Reset(d)
	return t
}

func (n *Node) stopTimer(t *time.Timer) {
	if t.Stop() { // with GODEBUG=asynctimerchan=1, one that has fired may still send
		n.timers.Put(t)
	}
}

// keysAtATime is how many keys of one call are worked on at the same time, where each needs a
// request or a function of the application.
const keysAtATime = 64

// each calls f for the indexes of a list, for some of them at the same time.
func each(count int, f func(i int)) {
	var g errgroup.Group // ends with the calls of f, which have a deadline
	g.SetLimit(keysAtATime)
	for i := range count {
		g.Go(func() error {
			f(i)
			return nil
		})
	}
	_ = g.Wait()
}
