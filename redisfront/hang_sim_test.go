//go:build long

package redisfront

import (
	"github.com/peercache/peercache/tests/tools/harness"
)

// simulated returns a server for clients in memory.
func simulated(s *harness.Simulation, n *harness.SimNode) *front {
	server, err := New(n.Node, Options{})
	if err != nil {
		s.T.Fatal(err)
	}
	return &front{Server: server, t: s.T}
}
