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
	QuickFor       = quickFor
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

type JSONCodec[V any] = jsonCodec[V]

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
}

func (n *Node) Inside() NodeInside {
	return NodeInside{
		&n.cfg, n.id, n.alarm, n.clock, n.authority, n.store, n.caches, n.slots, n.peers, n.members, n.lifecycle, n.follower, n.server, n.listener,
		&n.types, &n.Gate.Shut, &n.waits.Waiters,
	}
}

// CacheInside has the parts of a Cache.
type CacheInside[V any] struct {
	Running chan struct{}
	c       *Cache[V]
}

func (c *Cache[V]) Inside() CacheInside[V] { return CacheInside[V]{c.running, c} }

func (i CacheInside[V]) Namespace() *registry.Namespace         { return i.c.namespace() }
func (i CacheInside[V]) Known() *registry.Namespace             { return i.c.known() }
func (i CacheInside[V]) Register() (*registry.Namespace, error) { return i.c.register() }

// Edits returns the scope of the queues of Edit.
func (i CacheInside[V]) Edits() any { return editsOf[V]{i.c} }

// AwaitPermit takes the permit for a key, and never gives it back.
func (i CacheInside[V]) AwaitPermit(ctx context.Context, key string) {
	ns, _ := i.c.register()
	i.c.n.permits.AwaitPermit(ctx, ns, ns.Hasher.Hash(key))
}

// Load asks the key's owner for the value, or for the turn to load it.
func (i CacheInside[V]) Load(ctx context.Context, key string) error {
	ns := i.c.known()
	_, err := i.c.n.loads.Load(ctx, calls.Reading(ns, ns.Hasher.Hash(key), key, codec.Want{Load: true}), i.c.loader)
	return err
}

// Set is Cache.Set, and returns the hash of the key and the owner's answer.
func (i CacheInside[V]) Set(ctx context.Context, key string, v V) (uint64, protocol.Answer, error) {
	var o calls.WriteOp
	err := i.c.buildSet(ctx, key, v, nil, &o)
	if err == nil {
		err = i.c.n.calls.Write(ctx, &o)
	}
	return o.Hash, o.Answer, err
}
