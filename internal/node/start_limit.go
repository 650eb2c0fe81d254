package node

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
)

const (
	// StartFor is how long Start waits without any progress.
	StartFor = 30 * time.Second
	// ProgressFor is how much longer a Start may take that makes progress.
	ProgressFor = 10 * time.Minute

	progressEvery = 250 * time.Millisecond
)

// whileJoinProgresses returns a context that ends when the join is stuck, and not before stuckAt. It leaves the time for closing.
func (n *Node) whileJoinProgresses(ctx context.Context, stuckAt time.Time) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	n.Tasks.Go(func(context.Context) { // ends with ctx
		var highest uint64
		for ctx.Err() == nil {
			left := time.Until(stuckAt) - closeFor
			if progress := n.joiner.Progress(); progress > highest {
				highest = progress
				left = max(left, StartFor-closeFor)
				stuckAt = time.Now().Add(left + closeFor)
			}
			if left <= 0 {
				cancel(context.DeadlineExceeded)
			}
			tasks.Sleep(ctx, min(left, progressEvery))
		}
	})
	return ctx, func() { cancel(nil) }
}

// undoFor bounds the handover of a node with a data folder whose start has failed before it had any copy.
const undoFor = 4 * time.Second

// undoJoin leaves after a join that has failed or was canceled. It returns when a data folder is in order, because the
// node may have begun to read its file.
func (n *Node) undoJoin(ctx context.Context) {
	ctx, cancel := n.undoContext(ctx)
	defer cancel()
	_ = n.Leave(ctx) // Start has an error already
	if n.dataDir != nil {
		<-n.hasLeft
	}
}

// undoContext gives a node with copies all the time of a Leave, even if ctx has ended. The other holders may be in
// its wave, and give up too.
func (n *Node) undoContext(ctx context.Context) (context.Context, context.CancelFunc) {
	hasCopies := n.Slots.Held() > 0
	switch {
	case hasCopies && n.Config.Env.LeaveContext != nil:
		return n.Config.Env.LeaveContext()
	case hasCopies:
		return context.WithCancel(context.WithoutCancel(ctx))
	case n.dataDir != nil:
		return context.WithTimeout(context.WithoutCancel(ctx), undoFor)
	}
	return context.WithTimeout(ctx, closeFor)
}
