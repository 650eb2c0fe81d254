// Package contents copies the entries of slots from one member to another, in pieces.
//
//	ahead.go  before a table changes, its next holders copy slots from the owners
//	fetch.go  after that, they fetch what they lack
//	pace.go   which fetches run now, and which wait
//	piece.go  what goes into one piece, and where the next one begins
//
// Copying is much work, and calls should not wait for it. So at most half of the processors
// work on copies.
package contents

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// Config is what copying needs of the node.
type Config struct {
	Peers  *peers.Peers
	Slots  *slots.Slots
	Store  *cache.Store
	Caches peers.Caches
	Now    func() time.Duration
	Log    *slog.Logger
	// Go runs a function in a goroutine, unless the node is closing.
	Go func(func(context.Context)) bool
}

// Contents copies a node's entries. All methods may be called from any goroutine.
type Contents struct {
	cfg     Config
	ahead   atomic.Uint64
	fetched atomic.Uint64
	workers chan *worker
	fetches chan struct{} // has room for each slot that is being fetched

	mu     sync.Mutex                 // guards givers
	givers map[protocol.Member]*donor // those with a running fetch
}

// worker is the right to use a processor, and the memory that is needed for that. A worker
// never waits for anything.
type worker struct {
	held  []cache.Item
	piece []protocol.Item
}

// New returns a node's contents.
func New(cfg Config) *Contents {
	c := &Contents{cfg: cfg, workers: make(chan *worker, max(1, runtime.GOMAXPROCS(0)/2)), fetches: make(chan struct{}, fetchesAtATime)}
	c.givers = make(map[protocol.Member]*donor)
	for range cap(c.workers) {
		c.workers <- new(worker)
	}
	return c
}

// work runs f when there is a free worker.
func (c *Contents) work(f func(*worker)) {
	w := <-c.workers
	defer func() {
		clear(w.piece)
		c.workers <- w
	}()
	f(w)
}

// Free frees the workers' lists, which may still point to entries.
func (c *Contents) Free() {
	for range cap(c.workers) {
		<-c.workers
		c.workers <- new(worker)
	}
}

// Ahead counts the entries that were copied before a table changed, to this node and from it.
func (c *Contents) Ahead() uint64 { return c.ahead.Load() }

// Fetched counts the pieces that this node has fetched after a table changed.
func (c *Contents) Fetched() uint64 { return c.fetched.Load() }
