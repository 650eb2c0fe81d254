package node

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/authority"
	"github.com/peercache/peercache/internal/node/client"
	"github.com/peercache/peercache/internal/node/contents"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/latency"
	"github.com/peercache/peercache/internal/node/lifecycle"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/server"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/node/typedcache"
	"github.com/peercache/peercache/internal/protocol"
)

// Parts are what package cluster reads to fill its Stats.
type Parts struct {
	Config    *Config
	Clock     *hlc.Clock
	Authority *authority.Authority
	Leases    *authority.Leases
	Store     *cache.Store
	Caches    *registry.Registry
	Shared    *protocol.Shared
	Slots     *slots.Slots
	Peers     *peers.Peers
	Contents  *contents.Contents
	Members   *members.Members
	Lifecycle *lifecycle.Lifecycle
	Clients   *client.Clients
	Server    *server.Server
	Typed     *typedcache.Parts
	Revoked   *latency.Histogram
}

// Parts returns the node's parts.
func (n *Node) Parts() *Parts {
	return &Parts{
		Config:    &n.cfg,
		Clock:     n.clock,
		Authority: n.authority,
		Leases:    &n.leases,
		Store:     n.store,
		Caches:    n.caches,
		Shared:    n.shared,
		Slots:     n.slots,
		Peers:     n.peers,
		Contents:  n.contents,
		Members:   n.members,
		Lifecycle: n.lifecycle,
		Clients:   n.clients,
		Server:    n.server,
		Typed:     n.Typed,
		Revoked:   &n.revoked,
	}
}

// Joined is closed when the node first serves.
func (n *Node) Joined() <-chan struct{} { return n.joined }
