//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A read before a write brings more than the value. It gives the writer its turn, counts as a use of the entry, and
// shows that the owner is alive. These tests ask the same of the commands that run at the owner.

// simulatedAll returns a server for each node. End them with closeAll.
func simulatedAll(s *harness.Simulation, nodes ...*harness.SimNode) (fronts []*front) {
	for _, n := range nodes {
		fronts = append(fronts, simulated(s, n))
	}
	return fronts
}

func closeAll(fronts []*front) {
	for _, f := range fronts {
		_ = f.Close()
	}
}

// keysHeldBy returns keys of database 0 with that owner and that backup.
func keysHeldBy(s *harness.Simulation, owner, backup *harness.SimNode, count int) (keys []string) {
	for i := 0; len(keys) < count; i++ {
		key := fmt.Sprint("key", i)
		if at := owner.Where("redis-0", key); at.Owner == owner.Name() && at.Backups[0] == backup.Name() {
			keys = append(keys, key)
		}
	}
	return keys
}

// fill adds members to a collection in one write. args returns the words for one of them.
func (c *client) fill(command, key string, members int, args func(i int) []string) {
	c.t.Helper()
	words := []string{command, key}
	for i := range members {
		words = append(words, args(i)...)
	}
	c.expect(command, c.do(words...), fmt.Sprint(":", members))
}

func setMember(i int) []string { return []string{fmt.Sprintf("member:%07d", i)} }

// keepBusy lets twelve clients send a command without a pause, until stop is called or 200 ms have passed.
func keepBusy(fronts []*front, command string) (stop func()) {
	var over atomic.Bool
	var clients sync.WaitGroup
	end := time.Now().Add(200 * time.Millisecond)
	for i := range 12 {
		c := fronts[i%len(fronts)].dialOwn()
		clients.Go(func() {
			for !over.Load() && time.Now().Before(end) {
				c.talk(command + " => …")
			}
		})
	}
	time.Sleep(10 * time.Millisecond)
	return func() {
		over.Store(true)
		clients.Wait()
	}
}

func TestSimBusyKeyLetsOtherWritersIn(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		fronts := simulatedAll(s, nodes...)
		defer closeAll(fronts)
		s.Settled()
		keys := keysHeldBy(s, nodes[0], nodes[1], 10)
		compete := func(name string, f *front, busy string, write func(c *client, key string)) {
			key := keys[0]
			keys = keys[1:]
			defer keepBusy(fronts, strings.Replace(busy, "KEY", key, 1))()
			began := time.Now()
			write(f.dialOwn(), key)
			if took := time.Since(began); took > 100*time.Millisecond {
				s.T.Errorf("%s on %s takes %v", name, f.node.Name(), took)
			}
		}
		pipeline := func(c *client, key string) { c.pipe(strings.Repeat("INCR "+key+" => :…\n", 20)) }
		for _, f := range []*front{fronts[0], fronts[2]} {
			compete("a script", f, "INCR KEY", func(c *client, key string) {
				c.expect("EVAL", c.do("EVAL", "return redis.call('incrby', KEYS[1], 5)", "1", key), ":…")
			})
			compete("GETSET", f, "INCR KEY", func(c *client, key string) { c.talk("GETSET " + key + " 0 => …") })
			compete("ZPOPMIN", f, "ZINCRBY KEY 1 m", func(c *client, key string) { c.talk("ZPOPMIN " + key + " => [m …]") })
			compete("a pipeline", f, "INCR KEY", pipeline)
		}
	})
}

func TestSimCountersOutlastPages(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		s.Full = true
		fronts := simulatedAll(s, s.Cluster(3)...)
		defer closeAll(fronts)
		s.TurnOver()
		c := fronts[0].dialOwn()
		const counters = 100
		for i := range 3 * counters {
			c.talk(fmt.Sprintf("INCR counter%d => :%d", i/3, i%3+1))
		}
		time.Sleep(5 * time.Second) // the pages replace all that is not in use
		evicted := 0
		for i := range counters {
			if c.do("INCR", fmt.Sprint("counter", i)) != ":4" {
				evicted++
			}
		}
		if evicted > counters/10 { // an eviction gives only so many second chances
			s.T.Errorf("%d of %d counters are evicted", evicted, counters)
		}
	})
}

func TestSimEditsOutlastAHangingOwner(t *testing.T) {
	for _, tt := range []struct {
		name        string
		members     int
		nextListens bool
	}{
		{name: "small sets", members: 1, nextListens: true},
		{name: "the next owner has no listener", members: 1},
		{name: "sets of 300 kB", members: 20_000, nextListens: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
				caller, owner, next := s.Join("caller"), s.Join("owner"), s.Join("next")
				fronts := simulatedAll(s, caller, owner)
				if tt.nextListens {
					fronts = append(fronts, simulated(s, next))
				}
				defer closeAll(fronts)
				s.Settled()
				keys := keysHeldBy(s, owner, next, 6)
				for _, key := range keys[:3] { // the others have no value
					fronts[0].dialOwn().fill("SADD", key, tt.members, setMember)
				}

				owner.Freeze()
				var clients sync.WaitGroup
				for _, key := range keys {
					for i := range 4 {
						clients.Go(func() { fronts[0].dialOwn().talk(fmt.Sprintf("SADD %s new%d => :1", key, i)) })
					}
				}
				clients.Wait()
				owner.Thaw()
				s.Settled()
				fronts[1].dialOwn().talk(fmt.Sprintf("SCARD %s => :%d \n SCARD %s => :4", keys[0], tt.members+4, keys[3]))
			})
		})
	}
}

// Virtual time does not show how long a lock is held. So the test counts the commands that the owner has run without a
// read of their listener.
func TestSimWaitingEditsDoNotHoldUpTheOwner(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		const members, waiting = 120_000, 300
		s.Change = func(c *cluster.Config) { c.Memory, c.MaxValue = 512<<20, 16<<20 }
		nodes := s.Cluster(3)
		fronts := simulatedAll(s, nodes...)
		defer closeAll(fronts)
		s.Settled()
		key, f := keysHeldBy(s, nodes[0], nodes[1], 1)[0], fronts[2]
		f.dialOwn().fill("SADD", key, members, setMember)
		before := f.cache("redis-0").Stats()

		nodes[1].Freeze() // so the first write waits for its backup, and the others for that write
		var clients sync.WaitGroup
		clients.Go(func() { f.dialOwn().talk("SADD " + key + " new => :1") })
		time.Sleep(100 * time.Millisecond)
		for i := range waiting {
			clients.Go(func() { f.dialOwn().talk("SADD " + key + " " + setMember(i)[0] + " => :0") })
		}
		time.Sleep(100 * time.Millisecond)
		nodes[1].Thaw()
		clients.Wait()
		if after := f.cache("redis-0").Stats(); reads(after) == reads(before) {
			s.T.Errorf("the owner has run all %d commands on %d members", waiting, members)
		}
	})
}

func reads(s cluster.CacheStats) uint64 { return s.HitsOwned + s.HitsNear + s.HitsPeer + s.Misses }
