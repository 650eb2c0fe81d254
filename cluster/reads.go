package cluster

import (
	"context"
	"encoding/base64"
	"errors"
	"iter"
	"time"

	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/typedcache"
	"github.com/peercache/peercache/internal/protocol"
)

// Get returns the value of a key, or ErrNotFound. What is in this node's memory is found even if ctx
// has ended, except while a write of the key is on its way between its owner and its backups.
//
// If the key is too long for the cache, a loader still answers. Its result is not stored.
func (c *Cache[V]) Get(ctx context.Context, key string) (V, error) {
	if c.lacksLoader {
		return *new(V), c.cache.Core().FailRead(errNoLoader)
	}
	v, err := c.cache.Get(ctx, key)
	if err != nil { // saves a hit one call
		err = c.adviseRead(ctx, err)
	}
	return v, err
}

// GetOrLoad is like Get. If there is no value, it calls load and stores what that returns. The
// function takes the place of Options.Load, and works like it: of all callers, on all nodes, one at
// a time runs its load, and the others wait for the result.
//
// load also refreshes a value that is older than Options.Fresh. It may use the request's variables, so that
// happens within the call, unless Options.DetachGetOrLoad is set. The call returns the new value, or the
// old one if load fails or ctx ends, unless that has expired by then. Other callers get the old value meanwhile.
// A caller whose deadline leaves less time than two recent loads took gets the old value at once.
//
// After a miss, load goes on if ctx ends. With a context of Gin, Fiber or fasthttp it is canceled instead,
// and its result is dropped. With any other context it must not use memory that a later request overwrites.
func (c *Cache[V]) GetOrLoad(ctx context.Context, key string, load func(ctx context.Context) (V, error)) (V, error) {
	if c.noRowsIsMiss {
		return c.cache.GetOrLoad(ctx, key, func(ctx context.Context) (V, error) { return noRowsAsMiss(load(ctx)) })
	}
	return c.cache.GetOrLoad(ctx, key, load)
}

// GetMany returns the values of the keys that the cache has, with one request to each owner, and
// loads the others if there is a loader. A key without a value is no error. If some keys fail,
// GetMany returns the values of the others, and a *KeysError. Below Config.Fence all keys fail.
// If 64 of its calls of Load wait for a later key of the same GetMany, they fail after LoadTimeout.
func (c *Cache[V]) GetMany(ctx context.Context, keys []string) (map[string]V, error) {
	if c.lacksLoader {
		return nil, c.cache.Core().FailRead(errNoLoader)
	}
	values, err := c.cache.GetMany(ctx, keys)
	return values, c.adviseRead(ctx, err)
}

// Read is like Get, and also returns the version of the key, when the value expires, and where
// it came from. If there is no value, it returns ErrNotFound and an Item with a Version.
// To get that Version, it may run the loader twice if the first result is not kept. So may Update and Edit.
func (c *Cache[V]) Read(ctx context.Context, key string) (Item[V], error) {
	item, err := c.cache.Read(ctx, key)
	return itemOf(&item), c.adviseRead(ctx, err)
}

// Wait blocks until a key no longer has the version that the caller has read. Then it returns what the
// key has, as Read does: if that is no value, the error is ErrNotFound. If the key has changed already,
// it returns at once. With the Version of a miss, or the zero Version, it waits for a value.
//
// Wait compares states, so it cannot miss a write, a Delete, a Clear, an invalidated tag or the
// value's expiry. That holds while nodes crash, pause, join and leave. An eviction counts as a change,
// and so does a Touch. A value that comes and goes between two misses may go unseen. Wait runs no loader.
// For long polling, pass a deadline and the Version that the browser last saw.
//
// With Options.ChangeTimeout, Wait also returns when the source of a key without a value may have changed, as Watch
// says. For a read during a Change, that is when the marks end, even if its process has died. The error is then usually
// ErrNotFound, and a Get returns what the source has by now. After a read that has failed, it waits for the next change.
//
// In a cache with a loader, a new value that this node cannot decode is reported half a second late. Otherwise
// the watchers of two versions of a type would flood the source with reloads.
//
// While the key's owner does not answer, or this node is below Config.Fence, Wait keeps waiting. It ends with
// ctx, and returns that context's error. If the last attempt to ask the owner has failed, that is an
// ErrUnavailable too. The other errors are ErrClosed, those of a bad key, and ErrOverloaded if
// 100,000 calls wait on this node already.
func (c *Cache[V]) Wait(ctx context.Context, key string, read Version) (Item[V], error) {
	item, err := c.cache.Wait(ctx, key, read.forNode())
	return itemOf(&item), err
}

// Watch yields what a key has now, and again after each change, as Wait returns it. A slow loop skips
// to the newest state, and never sees an older value. ErrNotFound says that the key has no value, and the loop
// goes on. Any other error is the last one, as when ctx has ended.
// Watch yields after a write even if the value is the same, usually within milliseconds. It runs no loader.
//
// With Options.ChangeTimeout, Watch yields ErrNotFound again whenever the source of a key without a value may have
// changed: after a Delete, a Clear or the invalidation of any tag, and when marks end. Options.KeyTags narrows that
// to the key's tags. While there are marks, a removal is reported with their end, or after half a second. So a loop
// that calls Get after each ErrNotFound misses no Change, but may get the same value twice.
func (c *Cache[V]) Watch(ctx context.Context, key string) iter.Seq2[Item[V], error] {
	changes := c.cache.Watch(ctx, key)
	return func(yield func(Item[V], error) bool) {
		changes(func(item typedcache.Item[V], err error) bool {
			return yield(itemOf(&item), err)
		})
	}
}

// Item is what Read knows of a key.
type Item[V any] struct {
	Value   V
	Version Version
	Expires time.Time // zero: it has no end
	Source  Source
	// Deleted comes with ErrNotFound, and says that the key's owner remembers a Delete of the key.
	// It usually does for 10 minutes. If it is false, the key may still have been deleted.
	Deleted bool
}

func itemOf[V any](item *typedcache.Item[V]) Item[V] {
	return Item[V]{
		Value:   item.Value,
		Version: Version{item.Version.Basis()},
		Expires: item.Expires,
		Source:  Source{item.Source},
		Deleted: item.Deleted,
	}
}

// Source says where a value came from.
type Source struct {
	from calls.Source
}

// String returns "owned", "backup", "near", "peer NAME", "loaded", or "none".
func (s Source) String() string {
	return s.from.String()
}

// Version is what a read has learnt of a key, for SetIf and DeleteIf. A key without a value has one
// too. Compare versions for equality, or by their Number. They are of no use once all nodes have stopped.
//
// The zero Version stands for a key without a value, whatever happened to it before. Only a
// deletion within Options.KeepDeleted still counts.
type Version struct{ on protocol.Basis }

func (v Version) forNode() typedcache.Version { return typedcache.VersionOf(v.on) }

// MarshalText returns the version as letters, digits, '-' and '_', for a web form or an ETag.
// Users can forge a version, so it only prevents accidents.
func (v Version) MarshalText() ([]byte, error) {
	return base64.RawURLEncoding.AppendEncode(nil, codec.AppendBasis(nil, v.on)), nil
}

// UnmarshalText reads what MarshalText has returned.
func (v *Version) UnmarshalText(text []byte) error {
	b, err := base64.RawURLEncoding.AppendDecode(nil, text)
	if err == nil {
		v.on, err = codec.DecodeBasis(b)
	}
	if err != nil {
		return errors.New("cluster: this is no Version that MarshalText has returned")
	}
	return nil
}

// Number returns a positive number for the version of a value, and 0 for that of a miss. A later value of
// the key has a higher number, so package lock uses it as a token. docs/guarantees.md has the exceptions.
func (v Version) Number() int64 { return int64(v.on.Entry) }
