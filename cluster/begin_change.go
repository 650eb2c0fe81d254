package cluster

import (
	"context"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/change"
)

// BeginChange soft-locks the targets and removes their values, as the first half of [Node.Change] and with its
// guarantee. Call it before your transaction, so that you hold no row locks while it waits for a slow replica. Then
// defer [PendingChange.Rollback], run your statements, and call [PendingChange.Commit].
//
// Use one deadline for BeginChange and the transaction, above Config.Failover and a little below ChangeTimeout. A
// shorter one fails while a replica hangs, and with a longer one, a queue of writers may never drain. Do not queue
// writers behind a semaphore, because each would then start just before its deadline. The manual has [an example].
//
// Every error matches [ErrCommitNotRun]. Do not begin the transaction then.
//
// [an example]: https://github.com/peercache/peercache/blob/main/docs/database.md#changing-the-database
func (n *Node) BeginChange(ctx context.Context, targets ...Target) (*PendingChange, error) {
	pending, err := node.Of(n).Changes.Begin(ctx, innerTargets(targets)...)
	if err != nil {
		return nil, err
	}
	return &PendingChange{pending}, nil
}

// PendingChange is a change that [Node.BeginChange] has begun. It is safe for concurrent use. If you never end it, its
// soft locks expire after twice ChangeTimeout plus any SourceLag.
type PendingChange struct {
	pending any // a *change.Pending; naming that type here would slow the compilation of packages that use Node
}

// Commit calls commit and ends the change. Use more for targets that only your statements have revealed.
//
// It gives the guarantee of [Node.Change], however long ago the change began. If the soft locks might not cover all
// targets for a whole ChangeTimeout, it first takes them again, which it always does on a client.
//
// After [ErrCommitNotRun], commit was not called and the change is over: roll back, and begin a new change to retry.
// Any other result is that of commit. A Commit after an earlier Commit or Rollback also returns ErrCommitNotRun.
func (c *PendingChange) Commit(ctx context.Context, commit func(context.Context) error, more ...Target) error {
	return innerChange(c).Commit(ctx, commit, innerTargets(more)...)
}

// Rollback releases the soft locks, so the transaction must not commit afterwards. After Commit it does nothing. It
// waits for at most 1 s, or Config.RequestTimeout if that is set, and soft locks that it cannot reach expire.
func (c *PendingChange) Rollback() { innerChange(c).Rollback() }

// innerChange returns the change.Pending inside c, or a zero one. It is no method, because a method's signature would expose
// that type to importers and slow their compilation.
func innerChange(c *PendingChange) *change.Pending {
	if c == nil || c.pending == nil {
		return new(change.Pending)
	}
	return c.pending.(*change.Pending)
}
