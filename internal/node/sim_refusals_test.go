package node_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/protocol"
)

// checkNoneIsRefused sets new keys in a cache in which nothing was ever deleted. KeepDeleted may refuse
// them only if slots were lost, and then only in doubt.
func (s *faultSim) checkNoneIsRefused(a *nodeRun) {
	c := openWith(s, a, "logins", cluster.Options[string]{KeepDeleted: protocol.MaxKeep})
	s.kept.mu.Lock()
	lost := s.kept.lostUntil > 0
	s.kept.mu.Unlock()
	// A node measures a pause from its last sign of life, so a shorter one may count as a crash too.
	for _, k := range s.plan.faults {
		lost = lost || k.kind == faultFreeze && k.lasts < countsAsCrash && k.lasts > countsAsCrash*3/4
	}
	for i := range 30 {
		err := c.Set(context.Background(), fmt.Sprint(i), "new")
		if errors.Is(err, cluster.ErrDeleted) && !(lost && errors.Is(err, cluster.ErrMaybeDeleted)) {
			s.broken("P1", "a key that was never deleted is refused: %v", err)
			return
		}
	}
}
