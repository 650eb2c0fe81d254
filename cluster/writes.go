package cluster

import (
	"context"
	"time"
	"unsafe"

	"github.com/peercache/peercache/internal/node/typedcache"
)

// Set stores a value for the cache's TTL. Once it has returned nil, no node serves an older
// value, and every backup has the new one. Nothing is stored if the value cannot be encoded, if a condition
// fails (ErrChanged, ErrNotFound), or after ErrTooLarge, ErrOverloaded, ErrFull or ErrDeleted. After any other
// error, such as ErrUnavailable, the value may still be stored later.
//
// One of the options IfAbsent, IfPresent and IfVersion gives it a condition, which the key's owner checks.
func (c *Cache[V]) Set(ctx context.Context, key string, v V, opts ...SetOption) error {
	return c.advise(ctx, c.cache.Set(ctx, key, v, optionsForNode(opts)...))
}

// SetIf is like Set, but only if nothing has changed since a read. If the key was written, deleted
// or cleared since, it stores nothing and returns ErrChanged. It does the same if the cache cannot
// tell: when the value was evicted, or a key without a value has moved to another node. Then read
// again.
func (c *Cache[V]) SetIf(ctx context.Context, key string, v V, read Version, opts ...SetOption) error {
	return c.advise(ctx, c.cache.SetIf(ctx, key, v, read.forNode(), optionsForNode(opts)...))
}

// Write is one Set of a SetMany.
type Write[V any] struct {
	Key     string
	Value   V
	Options []SetOption
	// Err is the result. SetMany gives it the error that Set would have returned.
	Err error
}

// SetMany stores several values, and is much cheaper than a Set for each. The writes for one owner travel
// together, and so do the copies for one backup.
//
// It is no transaction. Each write succeeds or fails by itself, with the promises and the timeout of a Set.
// Writes of one key take effect in their order, and others in any order. SetMany returns nil if all have
// succeeded. Otherwise it wraps the first error and the first ErrUnavailable or else the first error that is no miss.
// IsMiss is true for it only if every failed write was a miss. The field Err tells which have failed.
func (c *Cache[V]) SetMany(ctx context.Context, writes []Write[V]) error {
	write := func(i int) typedcache.Write {
		w := &writes[i]
		return typedcache.Write{Key: w.Key, Value: c.cache.Wrap(w.Value), Options: optionsForNode(w.Options)}
	}
	err := c.cache.Core().SetMany(ctx, len(writes), write, func(i int) *error { return &writes[i].Err })
	return c.advise(ctx, err)
}

// Touch gives the value of a key a new time to live, from now on. It returns ErrNotFound if
// there is none. With time.Nanosecond the value expires at once. Unlike Delete, that does not start
// Options.KeepDeleted.
//
// The value keeps its age for Options.Fresh, and a refresh replaces it as before. With Options.TTLOf it
// never ends later than it would have without the Touch.
func (c *Cache[V]) Touch(ctx context.Context, key string, ttl time.Duration) error {
	return c.advise(ctx, c.cache.Core().Touch(ctx, key, ttl))
}

// Delete removes keys. Once it has returned nil, no node serves a value that they had. If a
// key fails, the others are still deleted. A *PartialError names the members that have not
// confirmed yet. If there are several keys, a *KeysError has those that failed.
//
// In a cache with a loader, the node goes on with a failed Delete in the background, even if ctx has ended. It
// does the same for Remove, Clear and InvalidateTags. That removes the values from before the call, and what
// loaders have stored since. It spares later writes, and does not start Options.KeepDeleted anew.
// A handle has a loader if it has Load, LoadMany, Fresh or ChangeTimeout, or once it was used with GetOrLoad.
// Without Config.Fence, a retried Clear or InvalidateTags does not wait for a member that only other nodes can reach.
func (c *Cache[V]) Delete(ctx context.Context, keys ...string) error {
	return c.advise(ctx, c.cache.Core().Delete(ctx, keys...))
}

// DeleteIf removes a key if nothing has changed since a read, and returns ErrChanged otherwise, as
// SetIf does. With it, only the holder of a lock can give it back.
func (c *Cache[V]) DeleteIf(ctx context.Context, key string, read Version) error {
	return c.advise(ctx, c.cache.Core().DeleteIf(ctx, key, read.forNode()))
}

// Remove is a Delete of one key that also reports whether the key had a value. Of all calls that
// remove one value at the same time, on any nodes, exactly one gets true. It runs no loader, and a
// value that cannot be decoded counts too.
//
// With an error, found is false and means nothing: this call may be the one that removed the value.
// The errors are those of Delete. There is one more ErrUnavailable, if the key is deleted but the
// owner's answer was lost, as when it crashed. Like a Delete, the call is sent again then, and may
// remove a value that was stored in between. The same error comes if only silent members know whether there was a value.
func (c *Cache[V]) Remove(ctx context.Context, key string) (found bool, err error) {
	found, err = c.cache.Core().Remove(ctx, key)
	return found, c.advise(ctx, err)
}

// Clear removes every entry of the cache. Once it has returned nil, no node serves a value
// that was set before the call.
func (c *Cache[V]) Clear(ctx context.Context) error {
	return c.advise(ctx, c.cache.Core().Clear(ctx))
}

// InvalidateTags removes every value that has one of the tags. Once it has returned nil, no node
// serves such a value that was set before the call. It takes as long for a million values as for
// one. A *PartialError names the members that have not confirmed yet.
//
// A loader's ErrNotFound counts as having every tag. So the call also invalidates all misses that the cache remembers
// for Options.NegativeTTL. Options.KeyTags avoids that.
func (c *Cache[V]) InvalidateTags(ctx context.Context, tags ...string) error {
	return c.advise(ctx, c.cache.Core().InvalidateTags(ctx, tags...))
}

// SetOption says how to store one value. See TTL, Tags, IfAbsent, IfPresent and IfVersion.
type SetOption struct {
	option typedcache.SetOption // optionsForNode needs this to be the only field
}

// optionsForNode converts a list without a copy, so that a Set with options allocates no more than one without.
func optionsForNode(opts []SetOption) []typedcache.SetOption {
	return *(*[]typedcache.SetOption)(unsafe.Pointer(&opts))
}

// TTL is how long the value lives, instead of Options.TTL. It must be above zero.
// Leave a margin: if a replica pauses while it receives the value, its copy expires later by the length of the pause.
func TTL(d time.Duration) SetOption {
	return SetOption{typedcache.TTL(d)}
}

// Tags are names under which the value can be removed together with others: see
// Cache.InvalidateTags. A value may have up to 16 different ones.
func Tags(tags ...string) SetOption {
	return SetOption{typedcache.Tags(tags...)}
}

// IfAbsent makes a Set store its value only if the key has none. Otherwise Set returns ErrChanged. Like
// a plain Set, it is refused after a deletion within Options.KeepDeleted.
func IfAbsent() SetOption {
	return SetOption{typedcache.IfAbsent()}
}

// IfPresent makes a Set replace the key's value, and never create one. Without a value Set returns
// ErrNotFound. That is an ErrDeleted too if the owner remembers a Delete of the key, see Item.Deleted.
// It is an ErrMaybeDeleted too if Options.KeepDeleted cannot rule out a recent deletion.
func IfPresent() SetOption {
	return SetOption{typedcache.IfPresent()}
}

// IfVersion makes a Set store its value only if nothing has changed since a read, as SetIf does.
func IfVersion(read Version) SetOption {
	return SetOption{typedcache.IfVersion(read.forNode())}
}
