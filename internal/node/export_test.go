//go:build long

package node

import (
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/membership/lifecycle"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/reach"
	"github.com/peercache/peercache/internal/node/operations/loading"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/internal/node/requests/memory"
)

// The harness imports this package, so a test that uses the harness is in package node_test.
// This file gives it the insides.

const Tombstone = tombstone

// NodeInside is a Node with the parts that it does not export.
type NodeInside struct {
	*Node
	Alarm  *tasks.Alarm
	Pinger *members.Pinger
	Reach  *reach.Reach
	Leaver *lifecycle.Leaver
	Memory *memory.Reader
	Loads  *loading.Loads
	Calls  *calls.Engine
}

func (n *Node) Inside() NodeInside {
	return NodeInside{n, n.alarm, n.pinger, n.reach, n.leaver, &n.memory, n.loads, n.calls}
}
