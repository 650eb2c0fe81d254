package registry

import (
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// Unlisted is the number of a cache that this node has no entries of. Opening and reading a
// cache does not add it to the registry, so there may be any number of these.
const Unlisted = codec.MaxCaches

// Namespace is what this node knows of a named cache. The application may have opened it
// here, or only on other members.
type Namespace struct {
	Name   string
	Number uint32 // other nodes have other numbers, so it is never sent
	Hasher ring.Hasher
	Opened atomic.Pointer[Opened] // nil if the cache is not open here
	gen    atomic.Pointer[protocol.Generation]

	// The rest is about the calls of this node's application.
	Counts      Counts
	Waiting     *Waiting
	Lasting     Waiting      // writes that may wait for a failover, which would leave no room for reads while a member hangs
	LongReads   Waiting      // reads that wait as long, which would leave no room for those writes
	Turns       tasks.Shared // requests for the turn to load a key
	Alone       tasks.Shared // loaders without a turn
	Abandoned   atomic.Int64 // how many loaders still run after their deadline
	Hung        atomic.Int64 // how often this node has heard that a loader was abandoned
	GaveUpAfter atomic.Int64 // how long the last reader had waited for a load when its context ended
	LoadTime    LoadTime
	Updates     tasks.Queues // calls of Update that wait for others
	Streaks     Streaks      // which keys need a permit for an Update

	Permits tasks.Permits // for the Updates of all nodes, of keys that this node owns
}

func newNamespace(name string, number uint32, waiting *Waiting) *Namespace {
	s := &Namespace{Name: name, Number: number, Hasher: ring.NewHasher(name), Waiting: waiting}
	s.gen.Store(&protocol.Generation{})
	return s
}

// Ref returns the name that a key has in the store.
func (s *Namespace) Ref(key string) cache.Ref {
	return cache.Ref{Hash: s.Hasher.Hash(key), Cache: s.Number, Key: key}
}

// Opened has the options of a cache that should be the same on all nodes.
type Opened struct {
	TTL   time.Duration
	Codec string
	Local bool // it is a cache of package local
}
