package calls

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/requests/retry"
)

// While a member hangs, no backup may answer some reads: uncertain misses, and keys in the middle of a write.
// These wait for the failover.
//
// A read that may wait begins like any other. Only once that has timed out does it count among the reads that
// outlast a member that hangs. These have their own limit, and so leave room for other reads and for writes.

// ReadWithin is Read for a call that may take that long, if that is more than RequestTimeout.
func (e *Engine) ReadWithin(ctx context.Context, o *Op, f *Found, timeout time.Duration) error {
	err := e.Read(ctx, o, f)
	if err == nil || timeout == 0 {
		return err
	}
	left := min(o.begun+timeout-e.cfg.Clock.Uptime(), e.cfg.Gate.TimeoutWith(ctx, timeout))
	if !waitsOn(err, left) {
		return err
	}
	ctx, cancel := requestctx.WithTimeout(ctx, left)
	defer cancel()
	o.writeTimeout = left
	*f = Found{}
	return e.Read(ctx, o, f)
}

// askWithin is ask for a call that may take that long, if that is more than RequestTimeout.
func (r *ManyRead) askWithin(ctx context.Context, keys []int, timeout time.Duration) {
	e := r.engine
	begun := e.cfg.Clock.Uptime()
	r.ask(ctx, keys, 0)
	if timeout == 0 {
		return
	}
	left := min(begun+timeout-e.cfg.Clock.Uptime(), e.cfg.Gate.TimeoutWith(ctx, timeout))
	var late []int
	for _, i := range keys {
		if waitsOn(r.Errs[i], left) {
			r.Got[i], r.Errs[i] = Found{}, nil
			late = append(late, i)
		}
	}
	if len(late) > 0 {
		r.ask(ctx, late, left)
	}
}

// waitsOn reports whether a read that has ended like this goes on for the time that is left.
func waitsOn(err error, left time.Duration) bool {
	return retry.ReadsAgain(err, left > gate.LastRetry) || awaitsHolders(err) && left > 0
}
