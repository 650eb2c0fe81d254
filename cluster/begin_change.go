package cluster

import (
	"context"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/change"
)

// BeginChange is the first half of [Node.Change]: it marks the targets and removes their values. Call it before you begin
// the transaction, so that no row lock or connection is held while it waits for a slow replica. Then defer Rollback, run the
// statements, and call Commit. The promise is that of Change. An error is an ErrCommitNotRun.
//
// Prefer it for short transactions on contended rows. Until the change ends, its targets are not cached, and an Update
// of them waits. Start a deadline for the whole transaction before the call, and keep it a little below ChangeTimeout.
// Otherwise each writer in a long queue for a row marks again while it holds the lock, and the queue may never drain.
// To outlast a replica that hangs, the deadline must exceed Config.Failover: with its defaults, take 8 s and a ChangeTimeout of 10 s.
//
// Do not queue writers behind a semaphore: after a long row lock, each would start just before its deadline. A long queue
// of writers can also keep a whole shared cache empty, because each counts towards the limit on marks.
func (n *Node) BeginChange(ctx context.Context, targets ...Target) (*PendingChange, error) {
	pending, err := node.Of(n).Changes.Begin(ctx, innerTargets(targets)...)
	if err != nil {
		return nil, err
	}
	return &PendingChange{pending}, nil
}

// PendingChange is a change between [Node.BeginChange] and its commit. Its methods may be called from any goroutine.
// It keeps no context or goroutine, and if it is forgotten, its marks end after twice ChangeTimeout plus any SourceLag.
type PendingChange struct {
	pending any // a *change.Pending, whose type would slow down the compilation of packages that name a Node
}

// Commit runs commit and ends the change, as [Node.Change] does. It takes more targets, such as those that only the
// statements have shown.
//
// It runs commit at once if all targets certainly stay marked for a whole ChangeTimeout. Otherwise it first marks and
// removes them all again, so a long wait for a lock is safe. It also does that for a new target, after faults, and on
// a client. With a target in a shared cache, any change of the members is enough.
//
// If it does not run commit, it ends the marks and returns an ErrCommitNotRun. It also returns that error after an
// earlier Commit or Rollback.
func (c *PendingChange) Commit(ctx context.Context, commit func(context.Context) error, more ...Target) error {
	return innerChange(c).Commit(ctx, commit, innerTargets(more)...)
}

// Rollback ends the marks, so the transaction must not commit any more. After Commit it does nothing. For shared caches it
// waits for at most Config.RequestTimeout. Marks that it cannot reach end by themselves.
func (c *PendingChange) Rollback() { innerChange(c).Rollback() }

// innerChange is no method, because its result would show the type that the field hides.
func innerChange(c *PendingChange) *change.Pending {
	if c == nil || c.pending == nil {
		return new(change.Pending)
	}
	return c.pending.(*change.Pending)
}
