package node

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
)

const (
	// StartFor is how long Start waits without any progress.
	StartFor = 30 * time.Second
	// ProgressFor is how much longer than StartFor a Start may take while it keeps making progress.
	ProgressFor = 10 * time.Minute

	progressEvery = 250 * time.Millisecond
)

// whileJoinProgresses returns a context that ends closeFor before stuckAt. Whenever the join makes progress, stuckAt moves
// to at least StartFor from then.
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

// undoFor is the time for leaving after a failed start, for a node that has a data directory and holds no slots yet.
const undoFor = 4 * time.Second

// undoJoin leaves after a join that has failed or was canceled. With a data directory, it waits until the leave is over,
// because the node may have begun to read its snapshot, and must record that the snapshot is still usable.
func (n *Node) undoJoin(ctx context.Context) {
	ctx, cancel := n.undoContext(ctx)
	defer cancel()
	_ = n.Leave(ctx) // Start has an error already
	if n.dataDir != nil {
		<-n.hasLeft
	}
}

// undoContext returns the context for leaving after a failed join. A node that already holds slots gets the full time of a
// Leave, even if ctx has ended, because the other holders may have joined with it and be giving up too.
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
