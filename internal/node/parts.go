package node

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/base/latency"
	"github.com/peercache/peercache/internal/node/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/ends"
	"github.com/peercache/peercache/internal/node/membership/client"
	"github.com/peercache/peercache/internal/node/membership/contents"
	"github.com/peercache/peercache/internal/node/membership/lifecycle"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/operations/permits"
	"github.com/peercache/peercache/internal/node/operations/typedcache"
	"github.com/peercache/peercache/internal/node/operations/waiting"
	"github.com/peercache/peercache/internal/node/requests/server"
	"github.com/peercache/peercache/internal/node/state/authority"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// Parts are what the statistics, package health and tests read. No part of the node gets them.
type Parts struct {
	Config    *Config
	ID        protocol.Member
	Tasks     *tasks.Group
	Clock     *hlc.Clock
	Authority *authority.Authority
	Leases    *authority.Leases
	Store     *cache.Store
	Caches    *registry.Registry
	Ends      *ends.Table
	Shared    *protocol.Shared
	Slots     *slots.Slots
	Peers     *peers.Peers
	Contents  *contents.Contents
	Members   *members.Members
	Gossip    *gossip.Gossip // nil on a client
	Steps     *members.Steps
	Restarts  *lifecycle.Restarts
	Follower  *client.Follower // nil on a member
	Clients   *client.Clients
	Server    *server.Server
	Permits   *permits.Permits
	Waits     *waiting.Waits
	Typed     *typedcache.Caches
	Revoked   *latency.Histogram
}

// Parts returns the node's parts.
func (n *Node) Parts() *Parts {
	return &Parts{
		Config:    &n.cfg,
		ID:        n.id,
		Tasks:     n.tasks,
		Clock:     n.clock,
		Authority: n.authority,
		Leases:    &n.leases,
		Store:     n.store,
		Caches:    n.caches,
		Ends:      n.ends,
		Shared:    n.shared,
		Slots:     n.slots,
		Peers:     n.peers,
		Contents:  n.contents,
		Members:   n.members,
		Gossip:    n.gossip,
		Steps:     n.steps,
		Restarts:  n.restarts,
		Follower:  n.follower,
		Clients:   n.clients,
		Server:    n.server,
		Permits:   n.permits,
		Waits:     n.waits,
		Typed:     n.Typed,
		Revoked:   &n.revoked,
	}
}

// Joined is closed when the node first serves.
func (n *Node) Joined() <-chan struct{} { return n.joined }
