package cluster

import (
	"context"
	"encoding/base64"
	"errors"
	"math"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/protocol"
)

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

// Read is like Get, and also returns the version of the key, when the value expires, and where
// it came from. If there is no value, it returns ErrNotFound and an Item with a Version.
func (c *Cache[V]) Read(ctx context.Context, key string) (Item[V], error) {
	return c.read(ctx, key, new(found))
}

// read is Read. *f is zero before, and gets the encoded value.
func (c *Cache[V]) read(ctx context.Context, key string, f *found) (Item[V], error) {
	v, err := c.get(ctx, key, c.loader, f)
	switch {
	case c.loader != nil && isMiss(err):
		// The loader has found nothing. Only the key's owner knows what a write can depend on.
		*f = c.miss(ctx, key)
	case err == nil && f.basis == unfitBasis:
		// A write must depend on a miss from before the load, or it could undo a Delete.
		before := c.miss(ctx, key)
		*f = found{}
		if v, err = c.get(ctx, key, c.loader, f); err == nil && f.basis == unfitBasis {
			f.basis = before.basis
		}
	}
	return c.item(v, f, err)
}

// item returns what a read has learnt.
func (c *Cache[V]) item(v V, f *found, err error) (Item[V], error) {
	item := Item[V]{Value: v, Version: Version{f.basis}, Deleted: f.deleted}
	if err == nil {
		if item.Source = f.source; f.source == (Source{}) {
			item.Source.kind = f.Kind.String()
		}
	}
	if f.Version != 0 {
		item.Version = Version{protocol.Basis{Entry: f.Version}}
	}
	if f.Expires != 0 {
		item.Expires = time.Now().Add(f.Expires - c.n.clock.Uptime())
	}
	if item.Version == (Version{}) {
		// Nothing is known about this miss. The owner refuses a write that depends on this version.
		item.Version = Version{protocol.Basis{Owner: c.n.id, Taken: math.MaxUint64}}
	}
	return item, err
}

// miss asks a key's owner about a key without a value. The result is zero if there is a value by
// now, because the caller has not seen that.
func (c *Cache[V]) miss(ctx context.Context, key string) (f found) {
	ns := c.known()
	if err := c.n.read(ctx, reading(ns, ns.Hasher.Hash(key), key, codec.Want{Near: c.n.cfg.NearTTL}), &f); !isMiss(err) {
		return found{}
	}
	return f
}

// readWhole asks a key's owner for its value and its tags. It takes no lease, because the write that
// follows would have to revoke that. *f is zero before.
func (n *Node) readWhole(ctx context.Context, ns *registry.Namespace, hash uint64, key string, f *found) (tags []uint64, err error) {
	ctx, end := n.observe(ctx, StepCall, "get", ns.Name)
	defer func() { end.with(err) }()
	var a protocol.Answer
	o := reading(ns, hash, key, codec.Want{Near: protocol.NoLease})
	h, err := n.sendToOwner(ctx, o, nil, &a)
	return a.Tags, n.heard(o, h, &a, err, f)
}

// SetIf is like Set, but only if nothing has changed since a read. If the key was written, deleted
// or cleared since, it stores nothing and returns ErrChanged. It does the same if the cache cannot
// tell: when the value was evicted, or a key without a value has moved to another node. Then read
// again.
func (c *Cache[V]) SetIf(ctx context.Context, key string, v V, read Version, opts ...SetOption) error {
	return c.set(ctx, key, v, IfVersion(read).only, opts)
}

// Version is what a read has learnt of a key, for SetIf and DeleteIf. A key without a value has one
// too. Compare versions for equality, or by their Number. They are of no use once all nodes have stopped.
//
// The zero Version stands for a key without a value, whatever happened to it before. Only a
// deletion within Options.KeepDeleted still counts.
type Version struct{ on protocol.Basis }

// MarshalText returns the version as letters, digits, '-' and '_', for a web form or an ETag.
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
