//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// departures returns a function that counts the members that the nodes have dropped since now.
func departures(nodes []*harness.SimNode) func() int {
	var lists []<-chan cluster.Event
	for _, n := range nodes {
		events, _ := n.Events() // closed with the node
		lists = append(lists, events)
	}
	return func() (count int) {
		for _, events := range lists {
			for range len(events) {
				if e := <-events; e.Kind == cluster.MemberFailed {
					count++
				}
			}
		}
		return count
	}
}

func TestSimPausesDropNobody(t *testing.T) {
	type pauses struct {
		of          int // members
		lasts, runs time.Duration
		settings    []time.Duration // Failover, by member
	}
	const s, ms = time.Second, time.Millisecond
	for name, p := range map[string]pauses{
		"a second":              {of: 1, lasts: s, runs: 730 * ms},
		"just under half":       {of: 1, lasts: 1240 * ms, runs: 730 * ms},
		"a tenth of the time":   {of: 1, lasts: 900 * ms, runs: 100 * ms},
		"two members at once":   {of: 2, lasts: 1900 * ms, runs: 730 * ms},
		"all, briefly":          {of: 3, lasts: 1700 * ms, runs: 330 * ms},
		"all":                   {of: 3, lasts: 20 * s, runs: 730 * ms},
		"the smallest Failover": {of: 1, lasts: 490 * ms, runs: 330 * ms, settings: []time.Duration{s, s, s}},
		"the largest applies":   {of: 1, lasts: 7400 * ms, runs: 3 * s, settings: []time.Duration{s, 0, cluster.MaxFailover}},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				for i := range 3 {
					s.JoinWith(s.Host(), fmt.Sprint("n", i), func(c *cluster.Config) {
						if p.settings != nil {
							c.Failover = p.settings[i]
						}
					})
				}
				s.BackedUp(1)
				nodes := s.All()
				keys := harness.FillCache(t, nodes[2].Keep, 100)
				dropped := departures(nodes)
				for range 12 {
					for _, n := range nodes[:p.of] {
						n.Freeze()
					}
					time.Sleep(p.lasts)
					for _, n := range nodes[:p.of] {
						n.Thaw()
					}
					time.Sleep(p.runs)
				}
				s.Settled()
				if n := dropped(); n > 0 {
					t.Errorf("%d members were dropped", n)
				}
				harness.CheckAll(t, nodes[2].Keep, keys)
			})
		})
	}
}

// A node that wakes waits long for silent members only if nobody has stayed awake. Until then it holds up all takes.
func TestSimPauseDuringAHang(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.BackedUp(1)
		key := s.OwnedBy(nodes[1], "written", 1)[0]
		c := openPatient(s, nodes[0], "written")
		const pause = 1300 * time.Millisecond
		nodes[1].Freeze()
		defer nodes[1].Thaw()
		nodes[2].Freeze()
		time.AfterFunc(pause, nodes[2].Thaw)
		began := time.Now()
		err := c.Delete(context.Background(), key)
		if took := time.Since(began); err != nil || took > pause+cluster.DefaultFailover {
			t.Errorf("a Delete takes %v: %v", took, err)
		}
	})
}

// The pause outlasts the connection, but not the Failover.
func TestSimWritesWaitOnlyForThePause(t *testing.T) {
	for pause := 2500 * time.Millisecond; pause < 5*time.Second; pause += 400 * time.Millisecond {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			s.Change = func(c *cluster.Config) { c.Failover = 10 * time.Second }
			nodes := s.Cluster(3)
			s.BackedUp(1)
			key := s.OwnedBy(nodes[1], "written", 1)[0]
			c := openPatient(s, nodes[0], "written")
			nodes[1].Freeze()
			time.AfterFunc(pause, nodes[1].Thaw)
			began := time.Now()
			err := c.Delete(context.Background(), key)
			if took := time.Since(began); err != nil || took > pause+500*time.Millisecond { // a dial may be under way
				s.Errorf("during a pause of %v, a Delete takes %v: %v", pause, took, err)
			}
		})
	}
}

// A node that wakes cannot confirm the Clear that it had begun, although that has time left.
func TestSimRefusalNamesThePause(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		n := s.Cluster(3)[0]
		s.BackedUp(1)
		c := openPatient(s, n, "cleared")
		cleared := make(chan error)
		go func() { cleared <- c.Clear(context.Background()) }()
		synctest.Wait()
		n.Freeze()
		time.AfterFunc(1200*time.Millisecond, n.Thaw)
		err := <-cleared
		if !errors.Is(err, cluster.ErrUnavailable) || !strings.Contains(err.Error(), "paused") {
			s.Errorf("a Clear across a pause returns %v, want an ErrUnavailable that names the pause", err)
		}
	})
}

// The node runs on time, but the answers to its pings come too late to count, as on a starved machine.
func TestSimRefusalNamesTheSlowMembers(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.BackedUp(1)
		n := nodes[0]
		c := openPatient(s, n, "cleared")
		s.MoveAway(n, 750*time.Millisecond)
		err := c.Clear(context.Background())
		if !errors.Is(err, cluster.ErrUnavailable) || !strings.Contains(err.Error(), "too few members") {
			s.Errorf("the Clear returns %v, want an ErrUnavailable that names the members", err)
		}
		if pauses := n.Stats().Pauses; pauses > 0 {
			s.Errorf("the node has counted %d pauses", pauses)
		}
	})
}
