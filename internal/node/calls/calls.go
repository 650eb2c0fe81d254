// Package calls is the caller's side of a read or a write: it finds the key's owner, makes the attempts, hedges reads and
// sends batches. It knows keys and bytes, but no types of values and no loaders. It owns the reads in flight that others share.
//
// It may call gate, callback and hotkeys, the parts that answer at this node (memory, slots, server), and the peers. In the order of a call:
//
//   - read.go, many.go and write.go begin and conclude it.
//   - call.go counts it as waiting, and has the loop of package gate repeat its attempts.
//   - attempt.go routes, begins and finishes one attempt. here.go does that at this node.
//   - hedge.go also asks a backup if the owner is slow.
//   - batch.go makes the first attempts of many calls together.
//   - errors.go turns the last answer into the caller's error.
//   - older.go has what is done only for members of an older version.
package calls

import (
	"log/slog"
	"sync"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/authority"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/client"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/hotkeys"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/memory"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/server"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
)

// Config is what the package needs of the node. cluster.Config explains the settings.
type Config struct {
	Errors         failure.ErrorTypes
	ExtendsNear    bool
	Budget         int64
	NearTTL        time.Duration
	RequestTimeout time.Duration

	Authority *authority.Authority
	Caches    *registry.Registry
	Callbacks *callback.Runner
	Clock     *hlc.Clock
	Follower  *client.Follower
	Gate      *gate.Gate
	HotKeys   *hotkeys.Counter
	ID        protocol.Member
	Log       *slog.Logger
	Members   *members.Members
	Memory    *memory.Reader
	Server    *server.Server
	Slots     *slots.Slots
	Store     *cache.Store
	Tasks     *tasks.Group
}

// Engine makes the calls of one node. All methods may be called from any goroutine.
type Engine struct {
	Config
	buffers codec.Buffers
	many    sync.Pool // of *ManyRead
	locals  sync.Pool // of server.LocalCall
	batches sync.Pool // of *batch
	flights flights
}

// New returns an engine.
func New(cfg Config) *Engine {
	e := &Engine{Config: cfg}
	e.locals.New = func() any { return make(server.LocalCall, 1) }
	return e
}
