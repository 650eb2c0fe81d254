package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/peercache/peercache/tests/tools/sim"
)

// threeZones puts n1 and n4 into zone 1, n2 and n5 into zone 2, and n3 and n6 into zone 0.
func threeZones(c *Config) { c.Zone = fmt.Sprint("zone", (c.Name[1]-'0')%3) }

func nodesIn(s *simulation, zone string) []*simNode {
	return slices.DeleteFunc(s.all(), func(n *simNode) bool { return n.cfg.Zone != zone })
}

func slotsInOneZone(s *simulation) (sum int) {
	for _, n := range s.all() {
		sum += n.Stats().SlotsInOneZone
	}
	return sum
}

// Of six nodes in three zones, two zones fail one after the other, under calls. Nothing is lost.
func TestSimZoneFails(t *testing.T) {
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		simulate(t, seed, sim.LAN(), func(s *simulation) {
			const entries = 1000
			s.change, s.mayFail = threeZones, true
			s.cluster(6)
			ctx, stop := context.WithCancel(context.Background())
			var clients sync.WaitGroup
			clients.Go(func() { s.client(ctx, 0) })
			for i, zone := range rand.New(rand.NewPCG(seed, 1)).Perm(3)[:2] {
				eventually(s.t, "a zone may fail", func() bool { return slotsInOneZone(s) == 0 })
				s.fill(entries)
				s.crash((int(seed)+i)%2 == 0, nodesIn(s, fmt.Sprint("zone", zone))...)
				s.agreed()
				s.noneLost(entries)
			}
			stop()
			clients.Wait()
			s.backedUp(1)
			if got, all := slotsInOneZone(s), s.all()[0].Stats().Slots; got != all {
				s.errorf("one zone is left, and %d of %d slots count as being in one", got, all)
			}
		})
	})
}

// Nodes get their zones in a rolling restart. It loses nothing, and at its end a zone may fail.
func TestSimZonesArriveOneByOne(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		const entries = 500
		s.cluster(5)
		s.fill(entries)
		for i, n := range s.all() {
			s.leave(n)
			s.joinWith(s.host(), n.Name(), threeZones)
			s.agreed()
			s.backedUp(1)
			if exposed := slotsInOneZone(s); (exposed == 0) != (i == 4) {
				s.errorf("%d of 5 nodes have a zone, and %d slots are in one", i+1, exposed)
			}
		}
		s.crash(false, nodesIn(s, "zone1")...)
		s.agreed()
		s.noneLost(entries)
	})
}
