package failures

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// majority is a cluster whose Fence is a majority, with sessions of which some are logged out.
type majority struct {
	*harness.Simulation
	nodes     []*harness.SimNode // each at its place, also after a restart
	loggedOut map[string]bool    // false: the logout has failed, and may still take effect
	log       harness.NodeLog    // empty if the nodes log to the terminal
}

const majoritySessions = 400

func newMajority(s *harness.Simulation, size, fence, backups int) *majority {
	m := &majority{Simulation: s, loggedOut: make(map[string]bool)}
	s.Change = func(c *cluster.Config) {
		c.Fence, c.Backups = fence, backups
		c.Logger = cmp.Or(c.Logger, m.log.Logger())
	}
	m.nodes = s.Cluster(size)
	time.Sleep(2 * cluster.FenceFor)
	for i := range majoritySessions {
		if err := m.nodes[0].C.Set(context.Background(), fmt.Sprint(i), []byte("user")); err != nil {
			s.T.Fatal(err)
		}
	}
	return m
}

// cutOff heals the network, and then separates these nodes from all others.
func (m *majority) cutOff(how sim.Cut, some ...*harness.SimNode) {
	rest := slices.DeleteFunc(slices.Clone(m.nodes), func(n *harness.SimNode) bool { return slices.Contains(some, n) })
	m.Net.Heal()
	m.Net.Split(harness.HostsOf(some), harness.HostsOf(rest), how)
}

// logOutWithout cuts the last nodes off, and ends half of the sessions on the others.
func (m *majority) logOutWithout(count int, how sim.Cut, wait time.Duration) {
	m.cutOff(how, m.nodes[len(m.nodes)-count:]...)
	time.Sleep(wait)
	for i := range majoritySessions / 2 {
		if err := m.nodes[0].C.Delete(context.Background(), fmt.Sprint(i)); err != nil {
			m.T.Fatal(err)
		}
		m.loggedOut[fmt.Sprint(i)] = true
	}
}

// startAgain starts new processes on the hosts of nodes that have ended.
func (m *majority) startAgain(places ...int) {
	var join []string
	for _, n := range m.nodes {
		join = append(join, n.Host.Addr()+harness.SimPort)
	}
	for _, i := range places {
		m.nodes[i] = m.StartOn(m.nodes[i].Host, m.nodes[i].Name(), join, nil)
		m.Use(m.nodes[i])
	}
}

func (m *majority) leave(places ...int) {
	for _, i := range places {
		m.Drop(m.nodes[i])
		_ = m.nodes[i].Leave(context.Background()) // the last one has nobody to hand its entries to
		_ = m.nodes[i].Close()
	}
}

// roll restarts nodes one after the other.
func (m *majority) roll(places ...int) {
	for _, place := range places {
		m.leave(place)
		m.startAgain(place)
		time.Sleep(20 * time.Second)
		if m.nodes[place].Stats().SlotsActive == 0 {
			m.Errorf("%s is not active", m.nodes[place].Name())
		}
	}
}

// look reads every session on a node, and counts the logouts that are back, the other sessions that are lost, and errors.
func (m *majority) look(n *harness.SimNode) (back, lost, failed int) {
	for i := range majoritySessions {
		confirmed, tried := m.loggedOut[fmt.Sprint(i)]
		_, err := n.C.Get(context.Background(), fmt.Sprint(i))
		switch {
		case err == nil && confirmed:
			back++
		case cluster.IsMiss(err) && !tried:
			lost++
		case err != nil && !cluster.IsMiss(err):
			failed++
		}
	}
	return back, lost, failed
}

type quorumStory struct {
	name                 string
	size, fence, backups int
	mayLose              int // percent of the sessions that are not logged out
	play                 func(m *majority, how sim.Cut)
}

var quorumStories = []quorumStory{
	{"the majority restarts", 3, 2, 1, 100, func(m *majority, how sim.Cut) {
		m.logOutWithout(1, how, 8*time.Second)
		m.leave(0, 1)
		m.startAgain(0, 1)
		time.Sleep(time.Minute)
		m.Net.Heal()
	}},
	{"the cut moves", 5, 3, 1, 40, func(m *majority, how sim.Cut) {
		m.logOutWithout(1, how, 8*time.Second)
		m.cutOff(how, m.nodes[:2]...)
	}},
	{"two crash", 5, 3, 1, 40, func(m *majority, how sim.Cut) {
		m.logOutWithout(1, how, 20*time.Second)
		m.Crash(false, m.nodes[:2]...)
		m.Net.Heal()
	}},
	{"two of seven are cut off, and two others crash", 7, 4, 1, 35, func(m *majority, how sim.Cut) {
		m.logOutWithout(2, how, 20*time.Second)
		m.Crash(false, m.nodes[:2]...)
		m.Net.Heal()
	}},
	{"a node joins the last one, and the others start apart", 5, 3, 1, 100, func(m *majority, how sim.Cut) {
		m.Crash(false, m.nodes[:4]...)
		m.startAgain(3)
		time.Sleep(10 * time.Second)
		m.cutOff(how, m.nodes[3:]...)
		m.startAgain(0, 1, 2)
		m.logOutWithout(2, how, time.Minute)
		m.Crash(true, m.nodes[:2]...)
		m.Net.Heal()
	}},
	{"a member returns on the other side", 3, 2, 1, 100, func(m *majority, how sim.Cut) {
		m.Crash(false, m.nodes[0])
		m.leave(2)
		m.startAgain(2)
		time.Sleep(10 * time.Second)
		m.cutOff(sim.BlackHole, m.nodes[2])
		m.startAgain(0)
		m.logOutWithout(1, sim.BlackHole, time.Minute)
		m.Crash(false, m.nodes[1])
		m.cutOff(how, m.nodes[0])
		m.startAgain(1)
	}},
	{"the minority restarts", 5, 3, 1, 0, func(m *majority, how sim.Cut) {
		m.logOutWithout(2, how, 20*time.Second)
		m.roll(3, 4)
		m.Net.Heal()
	}},
	{"the minority restarts, and two others crash", 5, 3, 1, 100, func(m *majority, how sim.Cut) {
		m.logOutWithout(2, how, 20*time.Second)
		m.Crash(false, m.nodes[:2]...)
		m.startAgain(0, 1)
		m.roll(3, 4)
		m.Net.Heal()
	}},
	{"the others restart while the last one is paused", 5, 3, 1, 100, func(m *majority, _ sim.Cut) {
		last := m.nodes[4]
		last.Freeze()
		m.logOutWithout(1, sim.BlackHole, 8*time.Second)
		m.Crash(false, m.nodes[:4]...)
		m.Net.Heal()
		last.Thaw()
		time.Sleep(20 * time.Second)
		m.startAgain(0)
		time.Sleep(10 * time.Second)
		m.startAgain(1, 2, 3)
	}},
	{"a deploy goes on across a cut", 3, 2, 1, 100, func(m *majority, _ sim.Cut) {
		m.leave(0)
		m.cutOff(sim.BlackHole, m.nodes[2])
		m.startAgain(0)
		m.logOutWithout(1, sim.BlackHole, 40*time.Second)
		m.leave(1)
		m.cutOff(sim.BlackHole, m.nodes[0])
		m.startAgain(1)
	}},
	{"one leaves, and another loses power", 3, 2, 1, 100, func(m *majority, _ sim.Cut) {
		m.leave(0)
		m.Crash(true, m.nodes[1])
		m.startAgain(0)
	}},
	{"one crashes", 3, 2, 1, 0, func(m *majority, how sim.Cut) {
		m.logOutWithout(1, how, 20*time.Second)
		m.Crash(true, m.nodes[0])
		time.Sleep(20 * time.Second)
		m.Net.Heal()
	}},
	{"a long cut of two heals", 5, 3, 1, 0, func(m *majority, how sim.Cut) {
		m.logOutWithout(2, how, time.Minute)
		m.Net.Heal()
	}},
	{"all are cut off, and two never return", 5, 3, 1, 20, func(m *majority, how sim.Cut) {
		for i := range m.nodes {
			m.Net.Split(harness.HostsOf(m.nodes[:i]), harness.HostsOf(m.nodes[i:]), how)
		}
		time.Sleep(time.Minute)
		m.Crash(true, m.nodes[:2]...)
		m.Net.Heal()
	}},
	{"two of three crash, and nothing is cut", 3, 2, 2, 0, func(m *majority, _ sim.Cut) {
		m.Crash(false, m.nodes[:2]...)
		time.Sleep(30 * time.Second)
		m.startAgain(0, 1)
	}},
	{"one leaves, and another crashes", 3, 2, 1, 0, func(m *majority, _ sim.Cut) {
		m.leave(0)
		m.Crash(false, m.nodes[1])
		m.startAgain(0)
	}},
	{"one leaves, and a cut between the others heals", 3, 2, 1, 0, func(m *majority, how sim.Cut) {
		m.leave(0)
		m.cutOff(how, m.nodes[2])
		time.Sleep(time.Minute)
		m.Net.Heal()
	}},
	{"one of two crashes", 2, 2, 1, 0, func(m *majority, _ sim.Cut) {
		m.Crash(false, m.nodes[0])
		time.Sleep(30 * time.Second)
		m.Join("another")
	}},
	{"one of two loses power", 2, 2, 1, 100, func(m *majority, _ sim.Cut) {
		m.Crash(true, m.nodes[0])
		time.Sleep(30 * time.Second)
		m.Join("another")
	}},
	{"three of five lose power, and new ones come", 5, 3, 1, 100, func(m *majority, _ sim.Cut) {
		m.Crash(true, m.nodes[:3]...)
		time.Sleep(30 * time.Second)
		m.Join("another")
	}},
}

// With a majority as Fence, a node that returns gives a miss where it might give an old value. It loses entries only if
// newer writes may be out of reach, and then counts them.
func TestSimNoLogoutReturnsWithAQuorum(t *testing.T) {
	slow.Test(t)
	for _, story := range quorumStories {
		for name, how := range map[string]sim.Cut{"silent": sim.BlackHole, "rejecting": sim.Refuse} {
			t.Run(story.name+", "+name, func(t *testing.T) {
				harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
					harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) { story.run(s, how) })
				})
			})
		}
	}
}

func (story *quorumStory) run(s *harness.Simulation, how sim.Cut) {
	m := newMajority(s, story.size, story.fence, story.backups)
	story.play(m, how)
	last := m.nodes[story.size-1]
	var back, lost, failed int
	for end := time.Now().Add(40 * time.Second); back == 0 && time.Now().Before(end); time.Sleep(4 * time.Second) {
		back, lost, failed = m.look(last)
	}
	s.T.Logf("%d logouts are back, %d sessions are lost, and %d reads fail", back, lost, failed)
	switch {
	case back > 0:
		s.Errorf("%d logouts are back", back)
	case failed > 0:
		s.Errorf("%d reads still fail", failed)
	case 100*lost > story.mayLose*(majoritySessions-len(m.loggedOut)):
		s.Errorf("%d sessions are lost", lost)
	case story.mayLose == 100 && last.Stats().DroppedInDoubt == 0:
		s.Errorf("no dropped entry is counted")
	case story.mayLose == 100 && os.Getenv("PEERCACHE_TEST_LOG") == "" && !strings.Contains(m.log.String(), "rule=writes-lost"):
		s.Errorf("the log does not name the rule that has dropped the entries:\n%s", &m.log)
	}
	s.Net.Heal()
}
