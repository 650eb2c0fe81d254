package node

import (
	"context"

	"github.com/peercache/peercache/internal/node/formats/codec"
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
	ns := n.Caches.GetOrUnlisted(cacheName)
	// Read the key before adding an unknown cache, so that a mistyped name does not use up a place in the registry.
	if ns.Number == registry.Unlisted {
		_, err := n.calls.SendRead(ctx, calls.Reading(ns, ns.Hasher.Hash(key), key, codec.Want{}), new(protocol.Answer))
		if err == nil {
			ns, err = n.Caches.Add([]byte(cacheName))
		}
		if err != nil {
			return err
		}
	}
	return n.calls.DeleteAll(ctx, ns, []string{key}, 0)
}

// wantsKeys reports whether newly generated keys should be chosen so that this node owns them. It stops at half of Memory,
// because a node that gets most logins would otherwise evict sessions while the others have room.
func (n *Node) wantsKeys() bool {
	staying := n.hasServed() && !n.quit.Load() && !n.Gate.IsShut()
	return staying && n.Members.View().Owned > 0 && n.Store.Used() <= 0.5
}
