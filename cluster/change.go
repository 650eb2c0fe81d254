package cluster

import (
	"context"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/change"
	"github.com/peercache/peercache/internal/requestctx"
)

// Change runs commit, which changes the source of the targets, such as a database. Once the source has the change, no
// read that begins later returns an older value, on any node, even if this process dies in that moment. There must be a
// target, and a cache from NewCache needs Options.ChangeTimeout. The commit must take effect within the shortest of these
// times, which is also the deadline of its context.
//
// Run your statements in a transaction first, and let commit only commit it. A statement can wait for a lock, and the
// database may carry it out long after its context or its process has ended. Reads would then stay behind.
// It must be the outermost transaction, because a nested one only releases a savepoint. Always defer its rollback.
//
// Your transaction holds its locks while Change waits for the slowest replica. [Node.BeginChange] avoids that.
//
// Change marks all targets and removes their values, waiting for a failover if it must. If that fails, the error is an
// ErrCommitNotRun. It fails at once on a node that has lacked its quorum for Config.Failover.
// Otherwise Change calls commit once, removes the values again even if ctx has ended, and returns
// the result of commit. If commit fails or panics, the marks stay for twice the timeout, because the source
// may still commit. They end at once if the error's SQLState, or GORM's translation of it, proves a rollback:
// 40001, 40P01 or class 23. If there are too many marks, Change marks the whole cache, and still removes only its targets.
// Marking and removing must also fit into the timeout, so use ForAll for very many keys.
//
// While a value is marked, its reads run the loader, and nothing is stored. An Update or Edit that writes waits until
// the marks are gone, and a SetIf that depends on such a read returns ErrChanged. A key that the source lacks counts
// as marked while any tag of its cache is, but see Options.KeyTags. An Update or Edit of such a key waits for the
// changes that run when it reads, and for later ones only if they name the key or a tag of the new value.
//
// The targets may also be those of package local. Their values are invalidated on all replicas at once, after those of shared caches.
//
// The promise does not cover a Set, nor a loader that reads a lagging standby without Options.SourceLag.
// docs/guarantees.md has all exceptions.
func (n *Node) Change(ctx context.Context, commit func(context.Context) error, targets ...Target) error {
	return node.Of(n).Changes.Run(ctx, commit, innerTargets(targets)...)
}

func innerTargets(targets []Target) []change.Target {
	list := make([]change.Target, len(targets))
	for i := range targets {
		list[i], _ = (*node.Behind(&targets[i])).(change.Target) // a zero Target stays zero
	}
	return list
}

// Change is short for [Node.Change] with the target ForKeys(keys...). Without keys it still runs commit, and
// protects nothing. To change the whole cache, use ForAll.
func (c *Cache[V]) Change(ctx context.Context, commit func(context.Context) error, keys ...string) error {
	return c.n.Change(ctx, commit, c.ForKeys(keys...))
}

// ChangedLately tells a loader, from its context, that it must read the primary database because a standby may lack
// a change. It holds during a Change of what the loader may return, for the cache's SourceLag after it, and whenever the
// cache cannot rule that out, as for that time after the node's start. A cache without SourceLag never sets it.
func ChangedLately(ctx context.Context) bool { return requestctx.ChangedLately(ctx) }

// Target names values of one cache that a [Node.Change] makes outdated. It comes from ForKeys, ForTags or ForAll,
// and may be used again, from any goroutine.
type Target struct {
	_ [0]func() // forbids ==, which would panic
	targetBox
}

// targetBox lets package local make a Target. Its name keeps it out of the API.
// It holds a change.Target, and hides that type as node.Handle does.
type targetBox = node.Box[any]

func newTarget(inner change.Target) (t Target) {
	*node.Behind(&t.targetBox) = inner
	return t
}

// ForKeys returns a target for some keys, which Change removes as Delete does. Without keys it names nothing.
// Change skips a key that is too long, because the cache cannot hold it.
func (c *Cache[V]) ForKeys(keys ...string) Target { return newTarget(c.cache.Core().ForKeys(keys...)) }

// ForTags returns a target for the values that have one of the tags before the commit, see Options.Tags. A loader's
// ErrNotFound counts as having every tag, but see Options.KeyTags. Change removes the values as InvalidateTags does,
// so it waits for every member. Without tags it names nothing.
//
// Only the tags of Options.Tags and KeyTags protect a loaded value. A cache that loads values without them logs a warning.
func (c *Cache[V]) ForTags(tags ...string) Target { return newTarget(c.cache.Core().ForTags(tags...)) }

// ForAll returns a target for all keys of the cache. Change removes them as Clear does, so it waits for every member.
func (c *Cache[V]) ForAll() Target { return newTarget(c.cache.Core().ForAll()) }
