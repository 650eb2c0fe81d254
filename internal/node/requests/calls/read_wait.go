package calls

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/requests/retry"
)

// While an owner hangs, its backup cannot answer every read: not an uncertain miss, and not a key that is being written.
// Such reads wait for the failover.
//
// A read that may wait begins like any other. Only after it has timed out does it move to the separate limit for reads
// that wait for a failover (Namespace.LongReads). So such reads leave room for other reads and for writes.

// ReadWithin is like Read, but if the read times out, it keeps trying until timeout has passed, so that
// it outlasts a failover.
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

// askWithin is like ask, but reads the keys that have timed out again until timeout has passed, so that
// they outlast a failover.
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

// waitsOn reports whether a read that has failed with err is made again, given the time that is left.
func waitsOn(err error, left time.Duration) bool {
	return retry.ReadsAgain(err, left > gate.LastRetry) || awaitsHolders(err) && left > 0
}
