package wire

import (
	"context"
	"time"
)

// Impatient is a caller that does something else too if a call takes long. A call finds it in its context,
// under ImpatientKey. The connection's one timer serves it, so a call that is answered in time costs no more.
type Impatient interface {
	// Patience is how long a call may take before Slow is called. It is above zero.
	Patience() time.Duration
	// Slow runs in the caller's goroutine, at most once for a call. The call goes on with the context that it returns.
	Slow() context.Context
}

// ImpatientKey is the key of an Impatient in a context.
type ImpatientKey struct{}

// await waits until a call has ended. If ctx ends first, it gives the call up and returns ctx's error.
func (c *Conn) await(ctx context.Context, k *call, caller Impatient) error {
	if caller == nil && ctx.Done() == nil || len(k.done) > 0 { // cheaper than a select
		<-k.done
		return nil
	}
	var slow chan struct{}
	if caller != nil {
		slow = k.slow
	}
	for {
		select {
		case <-k.done:
			return nil
		case <-slow:
			ctx = caller.Slow()
		case <-ctx.Done():
			if c.forget(k) {
				return ctx.Err()
			}
			<-k.done // another goroutine has taken the call and is about to send
			return nil
		}
	}
}

// renewPatience notes that a part of a long reply has arrived. A call is not slow while that goes on, for half of its time.
func (c *Conn) renewPatience(id uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := *c.calls.at(id); c.calls.has(id) && k.slowAt != never {
		halfTime := k.began + (k.over-k.began)/2
		k.slowAt = max(k.slowAt, min(c.now()+k.patience, halfTime))
	}
}

// recycle keeps the record of a call that has ended for a later one.
func (c *Conn) recycle(k *call) {
	if len(k.slow) > 0 {
		<-k.slow
	}
	k.body, k.err = nil, nil
	c.records.Put(k)
}
