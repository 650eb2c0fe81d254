// Package loading runs loaders under load leases, which it calls turns. It owns the turns of this node, their recent
// failures, and the pace of refreshes. It gets loaders as functions that return bytes, so it knows no types of values.
// It may call gate, callback and calls, and tells the owner of a turn itself how that goes.
//
//   - turn.go loads one key, and batch.go several.
//   - run.go runs the loader, and gives its result to the owner. caller.go makes its context.
//   - marked.go keeps the result to this node while the key is being changed.
//   - refresh.go and completion.go replace a value that is old, or that lacks a field.
package loading

import (
	"log/slog"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/server"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
)

// Config is what the package needs of the node. cluster.Config explains the settings.
type Config struct {
	Errors failure.ErrorTypes

	Callbacks *callback.Runner
	Calls     *calls.Engine
	Clock     *hlc.Clock
	Gate      *gate.Gate
	ID        protocol.Member
	Log       *slog.Logger
	Peers     *peers.Peers
	Server    *server.Server
	Slots     *slots.Slots
	Tasks     *tasks.Group
}

// Loads are those of one node. All methods may be called from any goroutine.
type Loads struct {
	Config
	failedTurns failedTurns
	private     privateQueries
}

// New returns the loads of a node.
func New(cfg Config) *Loads {
	return &Loads{Config: cfg, failedTurns: failedTurns{newRecent[calls.TurnID, error]()}}
}
