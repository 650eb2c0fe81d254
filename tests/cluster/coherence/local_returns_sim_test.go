package coherence

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// A replica is cut off or paused while another one joins, so the two first meet at its return.
func TestSimLocalJoinDuringAnAbsence(t *testing.T) {
	slow.NotShort(t)
	harness.EachSeed(t, 2, func(t *testing.T, seed uint64) {
		for _, tell := range []func(*localStory){joinDuringAPartition, joinDuringAPause} {
			harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
				if seed%2 == 1 {
					s.Change = func(c *cluster.Config) { c.Fence = 3 }
				}
				tell(newLocalStory(s))
			})
		}
	})
}

// The link to the joiner heals last, so that the joiner hears of the return from a third member.
func joinDuringAPartition(x *localStory) {
	x.joinDuringAbsence(func() { x.Isolate(x.nodes[3]) }, func() {
		x.breakLink(3, 4)
		time.AfterFunc(2*time.Second, x.Net.Heal)
	})
}

func joinDuringAPause(x *localStory) { x.joinDuringAbsence(x.nodes[3].Freeze, x.nodes[3].Thaw) }

func (x *localStory) joinDuringAbsence(goAway, comeBack func()) {
	random := rand.New(rand.NewPCG(x.Seed, 0))
	rows := x.open(x.nodes...)
	goAway()
	time.Sleep(harness.Between(random, time.Second, 4*time.Second))
	host := x.Host()
	x.Net.Split([]string{host.Name()}, harness.HostsOf(x.nodes[3:]), sim.BlackHole)
	joiner := x.StartOn(host, "new", x.Addrs()[:1], nil)
	x.Use(joiner)
	harness.WaitActive(x.T, joiner.Node)
	x.nodes = append(x.nodes, joiner)
	rows = append(rows, x.open(joiner)...)
	x.change(joiner, rows[4], "a", nothing, nothing)
	time.Sleep(harness.Between(random, 0, 2*time.Second))
	x.Net.Heal()
	comeBack()
	x.queriesFor("a", rows...)
	x.Agreed()
	time.Sleep(3 * time.Second)
	x.queriesFor("a", rows...)
	for i, n := range x.nodes {
		begun := time.Now()
		x.change(n, rows[i], "a", nothing, func() { x.queriesFor("a", rows...) })
		if took := time.Since(begun); took > 100*time.Millisecond {
			x.Errorf("a change on %s took %v", n.Name(), took)
		}
	}
	if queries := x.queriesFor("b", rows[:3]...); queries > 0 {
		x.Errorf("%d other replicas have dropped their values", queries)
	}
}
