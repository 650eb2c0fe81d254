package node

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/authority"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/client"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/hotkeys"
	"github.com/peercache/peercache/internal/node/lifecycle"
	"github.com/peercache/peercache/internal/node/loading"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/permits"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/server"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/node/typedcache"
	"github.com/peercache/peercache/internal/node/waiting"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// The harness imports this package, so a test that uses the harness is in package node_test.
// This file gives it the insides.

const (
	KeysAtATime    = gate.KeysAtATime
	MaxAbandoned   = callback.MaxAbandoned
	MaxHung        = loading.MaxHung
	MaxKeepDeleted = protocol.MaxKeep
	MaxLoaders     = callback.MaxLoaders
	MaxTTL         = gate.MaxTTL
	MaxTallied     = hotkeys.MaxTallied
	Patience       = loading.Patience
	PermitService  = permits.PermitService
	QuickFor       = typedcache.QuickFor
	ShortestPoll   = waiting.ShortestPoll
	MaxWaiters     = waiting.MaxWaiters
	TallyFor       = hotkeys.TallyFor
	Tombstone      = tombstone
)

var (
	ErrCrowded   = failure.ErrCrowded
	ErrHung      = loading.ErrHung
	ErrNoFence   = failure.ErrFenced
	ErrNoReturn  = callback.ErrNoReturn
	ErrUncounted = calls.ErrUncounted
	ErrUnproved  = calls.ErrUnproved

	Each   = gate.Each
	IsMiss = failure.IsMiss
)

type JSONCodec[V any] = typedcache.JSONCodec[V]

// NodeInside has the parts of a Node.
type NodeInside struct {
	Config    *Config
	ID        protocol.Member
	Alarm     *tasks.Alarm
	Clock     *hlc.Clock
	Authority *authority.Authority
	Store     *cache.Store
	Caches    *registry.Registry
	Slots     *slots.Slots
	Peers     *peers.Peers
	Members   *members.Members
	Lifecycle *lifecycle.Lifecycle
	Follower  *client.Follower
	Server    *server.Server
	Listener  *wire.Server
	Types     *sync.Map
	Shut      *atomic.Bool
	Waiters   *atomic.Int64
	Calls     *calls.Engine
	Loads     *loading.Loads
	Permits   *permits.Permits
}

func (n *Node) Inside() NodeInside {
	return NodeInside{
		&n.cfg, n.id, n.alarm, n.clock, n.authority, n.store, n.caches, n.slots, n.peers, n.members, n.lifecycle, n.follower, n.server, n.listener,
		&n.Typed.Types, &n.Gate.Shut, &n.waits.Waiters, n.calls, n.loads, n.permits,
	}
}

// Register adds a cache's name to the registry.
func (i NodeInside) Register(name string) (*registry.Namespace, error) {
	return i.Caches.Add([]byte(name))
}

// Set is a plain Set, and returns the hash of the key and the owner's answer.
func (i NodeInside) Set(ctx context.Context, name, key string, value []byte) (uint64, protocol.Answer, error) {
	ns, err := i.Register(name)
	if err != nil {
		return 0, protocol.Answer{}, err
	}
	o := calls.WriteOp{Op: calls.Op{Kind: codec.KindSet, Namespace: ns, Key: key, Hash: ns.Hasher.Hash(key)}}
	o.Write.Value = value
	err = i.Calls.Write(ctx, &o)
	return o.Hash, o.Answer, err
}

// EditScope returns the scope of the queues of Edit.
func EditScope[V any](c *typedcache.Cache[V]) any { return typedcache.EditsOf[V]{C: c} }
