// Package listing has the calls that ask all members: pages of keys, counts of keys, the names of caches, and the audit
// of copies. It keeps nothing between calls, except in an Auditor. It may call gate and asks, read the local slots and the store, and
// send requests to the peers. It writes no key.
package listing

import (
	"log/slog"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/asks"
	"github.com/peercache/peercache/internal/node/authority"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/server"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// Config is what the package needs of the node. cluster.Config explains the settings.
type Config struct {
	Name string

	Asks      *asks.Services
	Authority *authority.Authority
	Caches    *registry.Registry
	Callbacks *callback.Runner
	Clock     *hlc.Clock
	Gate      *gate.Gate
	ID        protocol.Member
	Log       *slog.Logger
	Members   *members.Members
	Peers     *peers.Peers
	Server    *server.Server
	Slots     *slots.Slots
	Store     *cache.Store
}

// Lister makes and answers these calls for one node. All methods may be called from any goroutine.
type Lister struct {
	Config
}

// New returns a Lister, and lets it answer the other members.
func New(cfg Config) *Lister {
	ls := &Lister{cfg}
	cfg.Asks.Handle(namesService, ls.onCacheNames)
	cfg.Asks.Handle(tallyService, ls.onTally)
	cfg.Asks.Handle(tallyCopiesService, ls.onTallyCopies)
	cfg.Asks.Handle(slotKeysService, ls.onSlotKeys)
	return ls
}
