package node

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/tasks"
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
	n.tasks.Go(func(context.Context) { // ends with ctx
		var highest uint64
		for ctx.Err() == nil {
			left := time.Until(stuckAt) - closeFor
			if progress := n.members.Joiner.Progress(); progress > highest {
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

// undoJoin leaves after a join that has failed. A node that has copies by now takes all the time of a Leave, even if
// ctx has ended. The other holders may be in its wave, and give up too.
func (n *Node) undoJoin(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, closeFor)
	defer cancel()
	if n.slots.Held() > 0 {
		ctx = context.WithoutCancel(ctx)
	}
	_ = n.Leave(ctx) // Start has an error already
}
