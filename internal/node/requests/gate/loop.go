package gate

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/base/backoff"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/retry"
)

// The pause between two attempts doubles from FirstRetry to LastRetry. It starts over under a new table,
// because the new owner often gets that table a moment after the caller.
const (
	FirstRetry = 10 * time.Millisecond
	LastRetry  = 100 * time.Millisecond
)

// Timing is when an attempt begins, and when its call must end. Both are on the node's clock.
type Timing struct {
	Now, Deadline time.Duration
	SlowAfter     time.Duration // after which a hedged read counts as slow; 0: it is not hedged
}

func (t Timing) Left() time.Duration { return t.Deadline - t.Now }

// TimingFromNow returns the timing of a call that begins now.
func (g *Gate) TimingFromNow(ctx context.Context, writeTimeout time.Duration) Timing {
	now := g.cfg.Clock.Uptime()
	return Timing{Now: now, Deadline: now + g.TimeoutWith(ctx, writeTimeout)}
}

// Timeout is how long a call may take.
func (g *Gate) Timeout(ctx context.Context) time.Duration { return g.TimeoutWith(ctx, 0) }

// TimeoutWith returns how long a call may take: the longer of RequestTimeout and writeTimeout, but not beyond the deadline
// of ctx. writeTimeout is how long the call may wait for a failover, or 0.
func (g *Gate) TimeoutWith(ctx context.Context, writeTimeout time.Duration) time.Duration {
	t := max(g.cfg.RequestTimeout, writeTimeout)
	if d, ok := ctx.Deadline(); ok {
		t = min(t, time.Until(d))
	}
	return t
}

// Outcome is how an attempt has ended. The zero outcome is final.
type Outcome struct {
	retry.Attempt
	View *members.View // the routing table that the attempt has used
}

// Pace has the timing of a call's next attempt, and the state of its backoff. Callers set only Timing.
type Pace struct {
	Timing
	pause backoff.Pause
	view  *members.View
}

// Pause waits for the next backoff interval, or until a new routing table replaces v, which the last attempt has used.
// If no further attempt may be made, it returns why: the error of ctx, ErrClosed or ErrTimeout.
func (g *Gate) Pause(ctx context.Context, p *Pace, v *members.View) error {
	if v != p.view {
		p.view, p.pause = v, backoff.New(FirstRetry, LastRetry)
	}
	g.Await(ctx, v, min(p.pause.Next(), p.Deadline-g.cfg.Clock.Uptime()))
	if err := g.Interrupted(ctx); err != nil {
		return err
	}
	p.Now = g.cfg.Clock.Uptime()
	if p.Now >= p.Deadline {
		return failure.ErrTimeout
	}
	return nil
}

// Repeat calls attempt, with backoff, until its outcome is final. It then returns nil, even if that outcome is a
// failure, and otherwise the error of Pause. Listings, counts, a client's clears and background deletions use it.
func (g *Gate) Repeat(ctx context.Context, when Timing, attempt func(Timing) Outcome) error {
	for pace := (Pace{Timing: when}); ; {
		last := attempt(pace.Timing)
		if again, _ := last.Again(); !again {
			return nil
		}
		if err := g.Pause(ctx, &pace, last.View); err != nil {
			return err
		}
	}
}

// Interrupted returns the error of ctx if that has ended, or else ErrClosed if the node has.
func (g *Gate) Interrupted(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if g.cfg.Tasks.Context().Err() != nil {
		return failure.ErrClosed
	}
	return nil
}

// Await waits until a new routing table replaces v, atMost has passed, ctx ends or the node closes.
func (g *Gate) Await(ctx context.Context, v *members.View, atMost time.Duration) {
	select {
	case <-v.Replaced:
	case <-time.After(max(atMost, 0)):
	case <-ctx.Done():
	case <-g.cfg.Tasks.Context().Done():
	}
}

// WriteTimeout returns a time that outlasts a failover among the present members.
func (g *Gate) WriteTimeout() time.Duration { return g.cfg.Members.View().Times.WriteTimeout() }

// Ended returns the error of a call whose context, or node, has ended.
func (g *Gate) Ended(ctx context.Context) error {
	if g.cfg.Tasks.Context().Err() != nil {
		return failure.ErrClosed
	}
	return fmt.Errorf("%w: %w", failure.ErrUnavailable, ctx.Err())
}
