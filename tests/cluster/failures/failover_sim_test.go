package failures

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// hang is a cluster in which one member hangs.
type hang struct {
	nodes, backups, fence int
	failover              time.Duration
	justJoined            bool          // the leases of the slots' last owners may still run
	within                time.Duration // every write
}

func TestSimWritesOutlastAHangWithinFailover(t *testing.T) {
	const usual = cluster.DefaultFailover
	for name, h := range map[string]hang{
		"two nodes":           {nodes: 2, backups: 1, within: usual},
		"no backup":           {nodes: 3, within: usual},
		"one backup":          {nodes: 3, backups: 1, within: usual},
		"two backups":         {nodes: 3, backups: 2, within: usual},
		"five nodes":          {nodes: 5, backups: 4, within: usual},
		"after a join":        {nodes: 5, backups: 1, justJoined: true, within: usual},
		"fence":               {nodes: 3, backups: 1, fence: 2, within: usual},
		"fence, after a join": {nodes: 5, backups: 2, fence: 3, justJoined: true, within: usual},
		"smallest":            {nodes: 3, backups: 1, failover: cluster.MinFailover, within: cluster.MinFailover},
		"smallest, fence":     {nodes: 3, backups: 2, fence: 2, failover: cluster.MinFailover, within: cluster.MinFailover},
		"ten seconds":         {nodes: 3, backups: 1, failover: 10 * time.Second, within: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			harness.EachSeed(t, 2, func(t *testing.T, seed uint64) { harness.Simulate(t, seed, sim.LAN(), h.run) })
		})
	}
}

func (h hang) run(s *harness.Simulation) {
	s.Near = cluster.MaxNearTTL
	s.Change = func(c *cluster.Config) {
		harness.Backups(h.backups)(c)
		c.Fence, c.Failover = h.fence, h.failover
	}
	nodes := s.Cluster(h.nodes)
	s.BackedUp(h.backups)
	if h.backups > 0 {
		harness.BackupsRead(s.T, harness.OnlyNodes(nodes)...)
	}
	if !h.justJoined {
		time.Sleep(cluster.MaxNearTTL)
	}
	writer, hung := openPatient(s, nodes[0], "written"), openPatient(s, nodes[1], "written")
	keys := harness.FillCache(s.T, writer, 60)
	harness.CheckAll(s.T, hung, keys) // for its near copies
	kept := harness.FillCache(s.T, nodes[0].Keep, 60)
	cleared := openPatient(s, nodes[0], "cleared")
	time.Sleep(time.Duration(rand.New(rand.NewPCG(s.Seed, 1)).IntN(500)) * time.Millisecond)

	nodes[1].Freeze()
	var calls sync.WaitGroup
	timed := func(what string, call func(context.Context) error) {
		calls.Go(func() {
			began := time.Now()
			err := call(context.Background())
			if took := time.Since(began); err != nil || took > h.within {
				s.Errorf("%s takes %v: %v", what, took, err)
			}
		})
	}
	for i, key := range keys {
		if i%2 == 0 || h.backups == 0 { // a Set is not sent again to a slot that has lost all its copies
			timed("Delete", func(ctx context.Context) error { return writer.Delete(ctx, key) })
		} else {
			timed("Set", func(ctx context.Context) error { return writer.Set(ctx, key, []byte("new")) })
		}
	}
	timed("Clear", cleared.Clear)
	if h.backups > 0 {
		readsAtOnce(s, nodes[0].Keep, kept, h.within+time.Second)
	}
	calls.Wait()

	nodes[1].Thaw()
	for range 100 {
		for _, key := range keys {
			if v, err := hung.Get(context.Background(), key); err == nil && !bytes.Equal(v, []byte("new")) {
				s.Errorf("the member that hung reads an old value")
				return
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func openPatient(s *harness.Simulation, n *harness.SimNode, name string) *cluster.Cache[[]byte] {
	c, err := cluster.NewCache(n.Node, name, cluster.Options[[]byte]{WriteTimeout: time.Minute})
	if err != nil {
		s.T.Fatal(err)
	}
	return c
}

// readsAtOnce reads the keys again and again. Each read must be a hit, and take under a fifth of a second.
func readsAtOnce(s *harness.Simulation, c *cluster.Cache[[]byte], keys []string, lasts time.Duration) {
	for i, end := 0, time.Now().Add(lasts); time.Now().Before(end); i++ {
		began := time.Now()
		_, err := c.Get(context.Background(), keys[i%len(keys)])
		if took := time.Since(began); err != nil || took > 200*time.Millisecond {
			s.Errorf("a read takes %v: %v", took, err)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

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
			harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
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

// Nodes that wake first must not give up the others at once. They would drop their own copies, and then the others theirs.
func TestSimNodesWakeOneAfterAnother(t *testing.T) {
	for early := 1; early <= 2; early++ {
		harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			nodes := s.Cluster(3)
			s.BackedUp(1)
			keys := harness.FillCache(t, nodes[0].Keep, 100)
			for _, n := range nodes {
				n.Freeze()
			}
			time.Sleep(10 * time.Second)
			for i, n := range nodes {
				if i == early {
					time.Sleep(4500 * time.Millisecond)
				}
				n.Thaw()
			}
			time.Sleep(time.Second)
			s.Settled()
			harness.CheckAll(t, nodes[0].Keep, keys)
		})
	}
}

// An orchestrator starts a replacement. That never hears the hanging member, and so does not watch it.
func TestSimNodeJoinsDuringAHang(t *testing.T) {
	for _, after := range []time.Duration{200 * time.Millisecond, time.Second, 1600 * time.Millisecond} {
		harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			nodes := s.Cluster(4)
			s.BackedUp(1)
			harness.BackupsRead(t, harness.OnlyNodes(nodes)...)
			c := openPatient(s, nodes[0], "written")
			nodes[1].Freeze()
			defer nodes[1].Thaw()
			var calls sync.WaitGroup
			for i := range 120 {
				calls.Go(func() {
					time.Sleep(time.Duration(i) * 50 * time.Millisecond)
					began := time.Now()
					err := c.Set(context.Background(), fmt.Sprint("k", i), []byte("v"))
					if took := time.Since(began); err != nil || took > cluster.DefaultFailover {
						s.Errorf("with a join after %v, a Set takes %v: %v", after, took, err)
					}
				})
			}
			time.Sleep(after)
			s.Use(s.StartOn(s.Host(), "new", []string{nodes[0].Host.Addr() + harness.SimPort}, nil))
			calls.Wait()
		})
	}
}

// While the sides meet, one member still misses a node that another has just met.
func TestSimHealingDropsNobody(t *testing.T) {
	harness.EachSeed(t, 4, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
			nodes := s.Cluster(5)
			s.BackedUp(1)
			s.Isolate(nodes[4])
			time.Sleep(20 * time.Second)
			dropped := departures(nodes)
			s.Net.Heal()
			s.Agreed()
			s.Settled()
			if n := dropped(); n > 0 {
				t.Errorf("%d members were dropped", n)
			}
		})
	})
}

// A node that wakes waits long for silent members only if nobody has stayed awake. Until then it holds up all takes.
func TestSimPauseDuringAHang(t *testing.T) {
	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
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
		harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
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

func TestSimMemberReturnsFromAShortPartition(t *testing.T) {
	harness.Simulate(t, 1, sim.LAN(), shortPartition)
}

// shortPartition ends before gossip has reported a member dead.
func shortPartition(s *harness.Simulation) {
	s.Change = func(c *cluster.Config) { c.Failover = cluster.MinFailover }
	nodes := s.Cluster(2)
	s.BackedUp(1)
	keys := harness.FillCache(s.T, nodes[0].Keep, 100)
	s.Isolate(nodes[1])
	s.Apart(nodes[:1], nodes[1:])
	s.Net.Heal()
	time.Sleep(3 * time.Second)
	for _, n := range nodes {
		if len(n.Ring()) != 2 {
			s.Errorf("%s is still alone 3 s after the partition", n.Name())
			return
		}
	}
	s.Settled()
	harness.CheckAll(s.T, nodes[1].Keep, keys)
}

// An older member counts on the long lease, and on not being dropped within 2 s.
func TestSimOldTimesBesideAnOlderMember(t *testing.T) {
	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Failover = cluster.MinFailover }
		s.Cluster(2)
		old := s.JoinWith(s.Host(), "old", func(c *cluster.Config) { harness.Env(c).Speaks = wire.Version{Major: 5, Minor: 3} })
		s.BackedUp(1)
		nodes := s.All()
		harness.BackupsRead(t, harness.OnlyNodes(nodes)...)
		dropped := departures(nodes)
		nodes[1].Freeze()
		time.Sleep(1400 * time.Millisecond)
		nodes[1].Thaw()
		time.Sleep(5 * time.Second)
		if n := dropped(); n > 0 {
			t.Errorf("%d members were dropped", n)
		}
		old.Freeze()
		defer old.Thaw()
		began := time.Now()
		err := openPatient(s, nodes[0], "cleared").Clear(context.Background())
		if took := time.Since(began); err != nil || took < 4500*time.Millisecond || took > 6*time.Second {
			t.Errorf("a clear takes %v: %v", took, err)
		}
	})
}

func TestSimNearCopiesEndWithTheirLease(t *testing.T) {
	harness.Simulate(t, 1, sim.LAN(), nearCopiesLapse)
}

// nearCopiesLapse lets the owner's messages to a holder of near copies get lost, and both stay members. The writes go
// on when the holder's lease has lapsed. Its copies must not count again with its next lease.
func nearCopiesLapse(s *harness.Simulation) {
	s.Near = cluster.MaxNearTTL
	s.Change = func(c *cluster.Config) { c.Backups, c.Failover = -1, cluster.MinFailover }
	nodes := s.Cluster(3)
	time.Sleep(cluster.MaxNearTTL)
	owner, holder := openPatient(s, nodes[0], "written"), openPatient(s, nodes[1], "written")
	key := s.OwnedBy(nodes[0], "written", 1)[0]
	if err := owner.Set(context.Background(), key, []byte("old")); err != nil {
		s.T.Fatal(err)
	}
	if _, err := holder.Get(context.Background(), key); err != nil {
		s.T.Fatal(err)
	}
	dropped := departures(nodes)

	s.Net.Split([]string{nodes[0].Host.Name()}, []string{nodes[1].Host.Name()}, sim.BlackHole)
	began := time.Now()
	if err := owner.Delete(context.Background(), key); err != nil || time.Since(began) > cluster.MinFailover {
		s.Errorf("the deletion takes %v: %v", time.Since(began), err)
	}
	for range 300 { // until a relay has brought the next lease, and longer
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
		if _, err := holder.Get(ctx, key); err == nil {
			s.Errorf("a deleted key is read %v after the link broke", time.Since(began))
		}
		<-ctx.Done()
		cancel()
	}
	if n := dropped(); n > 0 {
		s.Errorf("%d members were dropped", n)
	}
}
