package node

import (
	"context"
	"sync"
	"time"
)

// OnLeave makes Leave call f before the node refuses calls, so that a server can finish its requests. Call remove to
// unregister f.
//
// All such functions run concurrently, after the handoff, or before it on the last node. Leave waits for them until
// their context ends, which may have happened already. Close does not call them.
func (n *Node) OnLeave(f func(ctx context.Context)) (remove func()) {
	n.onLeave.Store(&f, nil)
	return func() { n.onLeave.Delete(&f) }
}

func (n *Node) runOnLeave(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if len(n.Ring()) == 0 {
		cancel()
	}
	var all sync.WaitGroup
	n.onLeave.Range(func(key, _ any) bool {
		all.Go(func() { // ends with the application's function
			err := n.callbacks.Call("the function of OnLeave", func() error {
				(*key.(*func(context.Context)))(ctx)
				return nil
			})
			if err != nil {
				n.log.Warn("cluster: a function of OnLeave has failed", "err", err)
			}
		})
		return true
	})
	done := make(chan struct{})
	go func() { // ends with the functions
		all.Wait()
		close(done)
	}()
	select {
	case <-done:
		n.finishCancelledRemovals(ctx)
	case <-ctx.Done():
	}
}

// finishCancelledRemovals waits for the removals that go on in the background after an OnLeave function has canceled them.
// It waits one RequestTimeout at most, and leaves half of the time of ctx for the handoff.
func (n *Node) finishCancelledRemovals(ctx context.Context) {
	end, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(ctx, min(n.Config.RequestTimeout, time.Until(end)/2))
	defer cancel()
	n.remover.AwaitRemovals(ctx)
	n.Journal.AwaitFinished(ctx)
}
