// Package removal clears caches and invalidates tags, and goes on in the background with removals that have failed. It owns
// the queues of these. It may call gate, asks, calls and listing, and the local slots.
package removal

import (
	"log/slog"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/asks"
	"github.com/peercache/peercache/internal/node/authority"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/client"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/lifecycle"
	"github.com/peercache/peercache/internal/node/listing"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/node/tasks"
)

// Config is what the package needs of the node. cluster.Config explains the settings.
type Config struct {
	Client        bool
	Errors        failure.ErrorTypes
	Fence         int
	HandleTimeout time.Duration

	Authority *authority.Authority
	Caches    *registry.Registry
	Callbacks *callback.Runner
	Calls     *calls.Engine
	Clock     *hlc.Clock
	Follower  *client.Follower
	Gate      *gate.Gate
	Lifecycle *lifecycle.Lifecycle
	Listings  *listing.Lister
	Log       *slog.Logger
	Members   *members.Members
	Slots     *slots.Slots
	Store     *cache.Store
	Tasks     *tasks.Group
	Asks      *asks.Services
}

// Remover does that for one node. All methods may be called from any goroutine.
type Remover struct {
	Config
	removals removalQueue // of keys, and of clears that the protocol goes on with
	sweeps   removalQueue // apart, so that a long one holds up no key
}

// New returns a Remover, and lets it answer the other members.
func New(cfg Config) *Remover {
	rm := &Remover{Config: cfg}
	rm.sweeps.serial = true
	cfg.Asks.Handle(endLoadsService, rm.onEndLoads)
	return rm
}
