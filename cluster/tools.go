package cluster

import (
	"context"
	"slices"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/ring"
)

// Delete is [Cache.Delete] for tools that have not opened the cache. It may return [ErrNotFound] if the key has no
// value.
func (n *Node) Delete(ctx context.Context, cacheName, key string) error {
	ctx, cancel := requestctx.Outlast(ctx)
	defer cancel()
	return node.Of(n).Delete(ctx, cacheName, key)
}

// Where describes which nodes hold a key. [Node.Where] returns it.
type Where struct {
	Slot    int      `json:"slot"`
	Owner   string   `json:"owner"`   // empty if no member is active
	Backups []string `json:"backups"` // the members that should hold backups, according to this node's view
	Serving bool     `json:"serving"` // this node is the owner and active
	Held    *Held    `json:"held"`    // the copy on this node, if any
}

// Held is the copy that a node has of an entry.
type Held struct {
	Kind      string  `json:"kind"` // "owned", "backup", "near" or "staged"
	Bytes     int     `json:"bytes"`
	Version   uint64  `json:"version"`
	Tombstone bool    `json:"tombstone"`
	Expires   float64 `json:"expires_in_seconds,omitempty"`
	Lease     float64 `json:"lease_left_seconds,omitempty"`
}

// Where returns a key's slot, its owner and backups, and this node's copy. It asks no other
// member.
func (n *Node) Where(cacheName, key string) Where {
	parts := node.Of(n)
	hash := ring.NewHasher(cacheName).Hash(key)
	w := Where{Slot: ring.SlotOf(hash), Backups: []string{}}
	if holders := node.Of(n).Holders(w.Slot); len(holders) > 0 {
		w.Owner, w.Backups = holders[0], holders[1:]
	}
	w.Serving = parts.Slots.Serving(w.Slot)&1 == 1
	ns := parts.Caches.Get(cacheName)
	if ns == nil {
		return w
	}
	for _, kind := range []cache.Kind{cache.Owned, cache.Near, cache.Staged} {
		e, ok := parts.Store.Peek(ns.Ref(key), kind)
		if !ok {
			continue
		}
		w.Held = &Held{Kind: kind.String(), Bytes: len(e.Value), Version: e.Version, Tombstone: e.Tombstone}
		if kind == cache.Owned && slices.Contains(w.Backups, parts.Config.Name) {
			w.Held.Kind = "backup"
		}
		if e.Expires != 0 {
			w.Held.Expires = (e.Expires - parts.Clock.Uptime()).Seconds()
		}
		if kind == cache.Near {
			if e.Extended {
				e.LeaseEnd += cache.MaxExtension
			}
			w.Held.Lease = (e.LeaseEnd - parts.Clock.Uptime()).Seconds()
		}
		break
	}
	return w
}

// LocalToken picks a token for a new session so that this node owns the session's key, which saves messages behind
// [a sticky load balancer]. draw returns a random token and the key of its session. Picking costs up to 10 bits of the
// token's entropy, so draw tokens with at least 138 random bits.
//
// LocalToken calls draw at most 1,024 times. It takes the first token on a client, and on a node that is joining,
// leaving or over half full.
//
// [a sticky load balancer]: https://github.com/peercache/peercache/blob/main/docs/sessions.md#sticky-sessions
func (c *Cache[V]) LocalToken(draw func() (token, key string)) string {
	return c.cache.Core().LocalToken(draw)
}
