//go:build long

package health_test

import (
	"testing"

	"github.com/peercache/peercache/health"
)

// Full nodes evict the backups of loaded values. The loads that a deploy or a crash then costs are no trouble.
func TestLostPagesOfFullNodesAreNoTrouble(t *testing.T) {
	incident(t, func(s *site) {
		s.Full = true
		s.startFilled()
		s.TurnOver()
		s.restartInTurn("a", "b", "c")
		s.expect(health.Green)

		s.TurnOver()
		s.kill("c")
		s.BackedUp(1)
		s.expect(health.Amber, "node_missing")
		s.NoneLost(entries)
	})
}
