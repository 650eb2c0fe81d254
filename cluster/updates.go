package cluster

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/typedcache"
)

// Update changes a value: it reads the key, calls f, and stores what f returns, if nobody has
// written the key meanwhile. Otherwise it starts over, until ctx ends. So f may be called
// several times. found is false if there is no value. If f returns an error, Update returns
// it and stores nothing. If the cache cannot tell whether there is a value, Update returns
// ErrUnavailable and does not call f.
//
// Calls for one key on one Cache take turns and may share one write. Then each f gets the result
// of the one before, as a Get would. Nodes take turns too. f always runs on the caller's
// goroutine. It should be quick: the others stop waiting for it after about 25 ms, or 125 ms in a
// later attempt.
// An f that takes over 100 ms may succeed only when nobody else writes the key. Give ctx a deadline, because a stream
// of Sets can starve Update. Like Set, Update replaces the value's TTL and tags.
//
// Other callers share what old points to. So f must not change that, unless Options.Clone is set.
//
// After an ErrUnavailable the value may be stored or not, as with Set. Update does not try
// again then.
func (c *Cache[V]) Update(ctx context.Context, key string, f func(old V, found bool) (V, error), opts ...SetOption) (v V, err error) {
	v, err = c.cache.Update(ctx, key, f, optionsForNode(opts)...)
	return v, c.adviseRead(ctx, err)
}

// Entry is a key as the function of an Edit sees it, and as it leaves it.
type Entry[V any] struct {
	Value V
	// Found says whether the key has a value. Set it to store Value, and clear it to delete the key.
	Found bool
	// Expires is when the value expires. It is zero if there is no value, or if that never expires.
	//
	// If the function leaves it as it is, the value keeps exactly the expiry that it has. Otherwise
	// zero means Options.TTL from now, or no end. A time that has passed deletes the key.
	// Options.TTLOf may bring a kept end or a zero one forward.
	// The function may get a time that has only just passed.
	Expires time.Time
}

// Edit is like Update, but f may also change when the value expires, delete the key, or leave it
// alone. If f returns true, Edit makes the key what f has left in e. If f returns false or an error,
// Edit writes nothing. f may be called several times, and only its last call counts. Once Edit has
// returned nil, that call has seen the key as it was at one moment during the Edit. Edit always asks
// the key's owner, so to only look at a key, Read is faster.
//
// The value keeps the tags that it was stored with, so InvalidateTags still removes it. Those from
// Options.Tags follow the new value. A deletion counts for Options.KeepDeleted, even if there was
// no value. Like Update, Edit may store a value right after a deletion.
//
// f may assign to e.Value. It must not change what e.Value points to, unless Options.Clone is set.
// After an ErrUnavailable the key may be changed or not.
func (c *Cache[V]) Edit(ctx context.Context, key string, f func(e *Entry[V]) (write bool, err error)) error {
	return c.adviseRead(ctx, c.cache.Edit(ctx, key, editor[V](f)))
}

// EditIf is like Edit, but only if nothing has changed since a read. Otherwise it writes nothing and
// returns ErrChanged, as SetIf does. It calls f at most once. Unlike SetIf, it keeps the value's tags and its
// exact end.
//
// If the read has found no value and f writes nothing, EditIf only checks that there is still none.
func (c *Cache[V]) EditIf(ctx context.Context, key string, read Version, f func(e *Entry[V]) (write bool, err error)) error {
	return c.adviseRead(ctx, c.cache.EditIf(ctx, key, read.forNode(), editor[V](f)))
}

// editor is the function of an Edit as a typedcache.Editor. Unlike a closure, it needs no allocation.
type editor[V any] func(*Entry[V]) (bool, error)

func (f editor[V]) Edit(e *typedcache.Entry[V]) (bool, error) { return f((*Entry[V])(e)) }

// Add adds delta to a number and returns the result. The key's owner does it, so any number of
// callers may add to one key at the same time. A key without a value counts as 0, also in a cache
// with a loader, which Add never runs. To add to the number that the loader returns, use Cache.Update.
//
// The number keeps the time to live and the tags that it got with the first Add. So a counter
// with a TTL of a minute counts what happens in a minute, for instance to limit a rate.
//
// The cache must have no Codec of its own. After an ErrUnavailable the number may have changed
// or not.
func Add[V ~int | ~int64](ctx context.Context, c *Cache[V], key string, delta V, opts ...SetOption) (V, error) {
	sum, err := c.cache.Core().Add(ctx, key, int64(delta), optionsForNode(opts)...)
	return V(sum), c.advise(ctx, err)
}
