//go:build long

package failures

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// threeZones puts n1 and n4 into zone 1, n2 and n5 into zone 2, and n3 and n6 into zone 0.
func threeZones(c *cluster.Config) { c.Zone = zoneOf(c.Name) }

func zoneOf(name string) string { return fmt.Sprint("zone", (name[1]-'0')%3) }

func nodesIn(s *harness.Simulation, zone string) []*harness.SimNode {
	return slices.DeleteFunc(s.All(), func(n *harness.SimNode) bool { return zoneOf(n.Name()) != zone })
}

func slotsInOneZone(s *harness.Simulation) (sum int) {
	for _, n := range s.All() {
		sum += n.Stats().SlotsInOneZone
	}
	return sum
}

// The loss of one zone of several loses no entries, so the log does not say so. Other double crashes do.
func TestSimLogOfALostZone(t *testing.T) {
	for _, c := range []struct {
		zones    string // of n1, n2 and so on; the last two crash
		warnings int
	}{{"abb", 0}, {"abc", 1}, {"aaa", 1}} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			var log harness.NodeLog
			s.Change = func(cfg *cluster.Config) {
				if cfg.Zone = string(c.zones[cfg.Name[1]-'1']); cfg.Name == "n1" {
					cfg.Logger = log.Logger()
				}
			}
			nodes := s.Cluster(3)
			s.BackedUp(1)
			s.Crash(false, nodes[1], nodes[2])
			s.Agreed()
			time.Sleep(time.Second)
			if got := log.Next(); strings.Count(got, "member lost") != 2 || strings.Count(got, "entries are missing") != c.warnings {
				s.Errorf("zones %s: want %d warnings of missing entries in\n%s", c.zones, c.warnings, got)
			}
		})
	}
}

// Nodes get their zones in a rolling restart. It loses nothing, and at its end a zone may fail.
func TestSimZonesArriveOneByOne(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const entries = 500
		s.Cluster(5)
		s.Fill(entries)
		for i, n := range s.All() {
			s.Leave(n)
			s.JoinWith(s.Host(), n.Name(), threeZones)
			s.Agreed()
			s.BackedUp(1)
			if exposed := slotsInOneZone(s); (exposed == 0) != (i == 4) {
				s.Errorf("%d of 5 nodes have a zone, and %d slots are in one", i+1, exposed)
			}
		}
		s.Crash(false, nodesIn(s, "zone1")...)
		s.Agreed()
		s.NoneLost(entries)
		harness.Eventually(s.T, "a zone may fail again", func() bool { return slotsInOneZone(s) == 0 })
		s.Crash(false, nodesIn(s, "zone0")...)
		s.Agreed()
		s.NoneLost(entries)
		s.BackedUp(1)
		if got, all := slotsInOneZone(s), s.All()[0].Stats().Slots; got != all {
			s.Errorf("one zone is left, and %d of %d slots count as being in one", got, all)
		}
	})
}

// With zones, the next owner of a slot is often not its backup. A Set outlasts a paused owner all the same.
func TestSimSetsOutlastAPauseInZones(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = threeZones
		nodes := s.Cluster(6)
		c := harness.Patient(harness.Open(t, nodes[1].Node, "sessions", cluster.Options[string]{}), 8*time.Second)
		time.Sleep(6 * time.Second) // the leases of earlier owners end
		nodes[0].Freeze()
		var logins sync.WaitGroup
		for i := range 300 {
			logins.Go(func() {
				if err := c.Set(context.Background(), fmt.Sprint("user", i), "v"); err != nil {
					s.Errorf("login %d: %v", i, err)
				}
			})
		}
		logins.Wait()
		nodes[0].Thaw()
		s.Agreed()
	})
}
