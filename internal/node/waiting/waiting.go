// Package waiting sleeps until a key changes, and then reads it, for all waiters of a node together. It owns the open looks.
// It may call gate and calls, and parks a wait at the key's owner, which may be the local server.
package waiting

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/server"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/node/wake"
	"github.com/peercache/peercache/internal/protocol"
)

// Config is what the package needs of the node. cluster.Config explains the settings.
type Config struct {
	RequestTimeout time.Duration

	Calls   *calls.Engine
	Clock   *hlc.Clock
	Gate    *gate.Gate
	ID      protocol.Member
	Members *members.Members
	Peers   *peers.Peers
	Server  *server.Server
	Tasks   *tasks.Group
	Topics  *wake.Topics
}

// Waits are the calls of Wait and Watch on a node.
type Waits struct {
	Config
	Waiters atomic.Int64
	ids     atomic.Uint64 // counts the waits that were parked at other members
	// gates limit the reads in flight, so that a Clear does not start thousands at once. Each owner has
	// its own, as far as they go round, so that one that hangs does not delay the keys of the others.
	gates [16]chan struct{}

	mu   sync.Mutex // guards open, and the field callers of all looks
	open map[lookKey]*Look
}

// readsPerGate is how many reads of waiters one gate lets through at a time.
const readsPerGate = 32

// New returns the waits of a node.
func New(cfg Config) *Waits {
	w := &Waits{Config: cfg, open: make(map[lookKey]*Look)}
	for i := range w.gates {
		w.gates[i] = make(chan struct{}, readsPerGate)
	}
	return w
}
