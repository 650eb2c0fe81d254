// Package hook lets the test harness, the session stores, the Redis listener and pubsub reach a few unexported parts of package cluster.
//
// Package cluster imports this package. So a cluster.Config and a cluster.Node are of type any here.
package hook

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/internal/address"
	"github.com/peercache/peercache/internal/wire"
)

// Cluster is set once, when package cluster is initialized.
var Cluster interface {
	// Env returns the environment in a *cluster.Config.
	Env(config any) *Env
	// Begin is cluster.Start, but returns while the node is joining.
	Begin(ctx context.Context, config any) (node any, err error)
	// Probe looks into a *cluster.Node.
	Probe(node any) Probe
	// Cache looks into a *cluster.Cache.
	Cache(cache any) Cache
	// Service returns a *cluster.Node's service of that number. If there is none yet, it calls create. The
	// service gets messages only after create has returned.
	Service(node any, number byte, create func(Host) Service) Service
	// NewRings returns a value for Env.Rings.
	NewRings() any
	// Attached returns what other packages keep with a *cluster.Node. Each uses a key of its own type.
	Attached(node any) *sync.Map
}

// Env is what a node takes from its host. A simulation replaces it. Where a field is nil, the
// node uses the real thing.
type Env struct {
	Listen    func(ctx context.Context, network, addr string) (net.Listener, error)
	Dial      func(ctx context.Context, network, addr string) (net.Conn, error)
	Transport func(bind string) (memberlist.Transport, error)
	Resolver  address.Resolver
	// Wall is the time of day.
	Wall func() time.Time
	// Stall is called by the goroutines that act on a timer. While it blocks, the process seems paused.
	Stall func()
	// Disk is called before each step in the data folder. An error makes that step fail.
	Disk func(step string) error
	// Rings lets nodes share the rings that they compute, to save time.
	Rings any
	// Speaks is the version of the protocol that the node's record names, to pose as an older member.
	Speaks wire.Version
}

// Probe tells how far a node has come with joining.
type Probe interface {
	// Joined is closed when the node first serves.
	Joined() <-chan struct{}
	// Table returns the digest of the node's table, and the number of active members in it.
	Table() (digest uint64, active int)
	// Served returns how many slots the node serves.
	Served() int
	// Connected returns to how many members the node has a connection.
	Connected() int
}

// Cache is what the packages usersessions and redisfront need of a cache beyond its public methods.
type Cache interface {
	// Hit is Get for a key that is in this node's memory, and returns the encoded value. It never waits,
	// and counts no miss.
	Hit(key string) (value []byte, ok bool)
	// Prefetch makes the next calls on the keys cheaper, and has no other effect. values says whether
	// these calls will read the values.
	Prefetch(keys []string, values bool)
	// AddSet adds a Set to a batch, and returns that batch. nil begins a new one. The handle must be for bytes,
	// and the same for the whole batch. A ttl of 0 means the cache's own. The result is in *err once Run has returned.
	AddSet(ctx context.Context, to Batch, key string, value []byte, ttl time.Duration, err *error) Batch
	// WriteTimeout returns how long a write may take.
	WriteTimeout() time.Duration
	// AdoptEdits makes a handle for bytes store what the function of an Edit leaves, without a copy. Nobody may
	// change these bytes afterwards. Call it before the handle is used.
	AdoptEdits()
	// ClearedWithin reports whether this node knows of a clear of the cache that is younger than d, or is a
	// client that may have missed one.
	ClearedWithin(d time.Duration) bool
	// Staying reports whether the node has not begun to leave or to close.
	Staying() bool
	// Go runs f in a goroutine that Leave waits for, or returns false if the node is not staying. The
	// context of f ends with the node.
	Go(f func(context.Context)) bool
	// CountPostponed adds to CacheStats.Postponed, and CountPostponeFailed to CacheStats.PostponesFailed.
	CountPostponed()
	CountPostponeFailed(why error)
}

// Batch is the writes of a SetMany, for a caller that gets them one by one.
type Batch interface {
	// Run carries the writes out, and ends the use of the batch.
	Run(ctx context.Context)
}
