package node

import (
	"context"
	"slices"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/protocol"
)

// Delete is documented at cluster.Node.Delete.
func (n *Node) Delete(ctx context.Context, cacheName, key string) error {
	if err := n.Gate.Check(ctx, key); err != nil {
		return err
	}
	if err := gate.CheckName(len(cacheName)); err != nil {
		return err
	}
	ns := n.caches.GetOrUnlisted(cacheName)
	if ns.Number == registry.Unlisted { // a mistyped name must not take a place in the registry
		_, err := n.calls.SendRead(ctx, calls.Reading(ns, ns.Hasher.Hash(key), key, codec.Want{}), new(protocol.Answer))
		if err == nil {
			ns, err = n.caches.Add([]byte(cacheName))
		}
		if err != nil {
			return err
		}
	}
	return n.calls.DeleteAll(ctx, ns, []string{key}, 0)
}

// wantsKeys reports whether the node should own more than its share of new keys. One that gets most logins would
// otherwise evict sessions while the others have room.
func (n *Node) wantsKeys() bool {
	select {
	case <-n.joined:
	default:
		return false
	}
	staying := !n.quit.Load() && !n.Gate.IsShut()
	return staying && n.members.View().Owned > 0 && n.store.Used() <= 0.5
}

// Where is documented at cluster.Where.
type Where struct {
	Slot    int
	Owner   string
	Backups []string
	Serving bool
	Held    *Held
}

// Held is documented at cluster.Held.
type Held struct {
	Kind      string
	Bytes     int
	Version   uint64
	Tombstone bool
	Expires   float64
	Lease     float64
}

// Where is documented at cluster.Node.Where.
func (n *Node) Where(cacheName, key string) Where {
	hash := ring.NewHasher(cacheName).Hash(key)
	w := Where{Slot: ring.SlotOf(hash), Backups: []string{}}
	if holders := n.Holders(w.Slot); len(holders) > 0 {
		w.Owner, w.Backups = holders[0], holders[1:]
	}
	w.Serving = n.slots.Serving(w.Slot)&1 == 1
	ns := n.caches.Get(cacheName)
	if ns == nil {
		return w
	}
	for _, kind := range []cache.Kind{cache.Owned, cache.Near, cache.Staged} {
		e, ok := n.store.Peek(ns.Ref(key), kind)
		if !ok {
			continue
		}
		w.Held = &Held{Kind: kind.String(), Bytes: len(e.Value), Version: e.Version, Tombstone: e.Tombstone}
		if kind == cache.Owned && slices.Contains(w.Backups, n.cfg.Name) {
			w.Held.Kind = "backup"
		}
		if e.Expires != 0 {
			w.Held.Expires = (e.Expires - n.clock.Uptime()).Seconds()
		}
		if kind == cache.Near {
			if e.Extended {
				e.LeaseEnd += cache.MaxExtension
			}
			w.Held.Lease = (e.LeaseEnd - n.clock.Uptime()).Seconds()
		}
		break
	}
	return w
}
