package lock

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// contest has ten contenders on each node. A simulated pause only stops a node's traffic, so no two contexts
// may ever overlap.
type contest struct {
	*harness.Simulation
	ttl     time.Duration
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex // guards what follows
	last   *Lock
	holder *harness.SimNode
	turns  map[*harness.SimNode]int
}

func newContest(s *harness.Simulation, ttl time.Duration) *contest {
	c := &contest{Simulation: s, ttl: ttl, turns: make(map[*harness.SimNode]int)}
	c.ctx, c.stop = context.WithCancel(context.Background())
	return c
}

func (c *contest) enter(n *harness.SimNode) *Locker {
	l := open(c.T, n.Node, c.ttl)
	for range 10 {
		c.running.Go(func() {
			for {
				k, err := l.Lock(c.ctx, "a")
				if err != nil {
					if c.ctx.Err() == nil && !errors.Is(err, cluster.ErrClosed) {
						c.Errorf("Lock: %v", err)
					}
					return
				}
				c.note(n, k)
				tasks.Sleep(k.Context(), 20*time.Millisecond)
				_ = k.Unlock(context.Background()) // it may be lost
			}
		})
	}
	return l
}

func (c *contest) note(n *harness.SimNode, k *Lock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last != nil && (c.last.ctx.Err() == nil || k.Token() <= c.last.Token()) {
		c.Errorf("%s has the token %d after %d of %s, whose context says %v", n.Name(), k.Token(), c.last.Token(), c.holder.Name(), c.last.ctx.Err())
	}
	c.last, c.holder = k, n
	c.turns[n]++
}

// allGetIt waits until so many nodes have got the lock, and returns the last of them.
func (c *contest) allGetIt(count int) (holder *harness.SimNode) {
	c.T.Helper()
	c.mu.Lock()
	clear(c.turns)
	c.mu.Unlock()
	harness.Eventually(c.T, "all nodes get the lock", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		holder = c.holder
		return len(c.turns) >= count
	})
	return holder
}

func (c *contest) end() {
	c.stop()
	c.running.Wait()
	c.CloseAll()
	time.Sleep(time.Second) // releases in the background end with their node
}

// ownerOf returns the node that owns a lock's entry.
func ownerOf(s *harness.Simulation, name string) *harness.SimNode {
	for _, n := range s.All() {
		if n.Name() == n.Where("locks", name).Owner {
			return n
		}
	}
	s.T.Fatal("no node is the owner")
	return nil
}

// Each fault hits the holder's node, or the owner of the entry. The clocks are up to 20 minutes apart.
func TestSimContenders(t *testing.T) {
	slow.NotShort(t)
	harness.EachSeed(t, 2, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
			c, r, fenced := newContest(s, 2*time.Second), rand.New(rand.NewPCG(seed, 1)), seed%2 == 0
			defer c.end()
			add := func() {
				h := s.Host()
				h.SetClock(time.Duration(r.IntN(1200)-600)*time.Second, 0)
				c.enter(s.JoinWith(h, fmt.Sprint("n", s.Hosts), func(c *cluster.Config) {
					if fenced {
						c.Fence = 2
					}
				}))
			}
			faults := []func(n *harness.SimNode){
				func(n *harness.SimNode) { s.Crash(false, n); c.allGetIt(2); add() },
				func(n *harness.SimNode) { s.Crash(true, n); c.allGetIt(2); add() },
				func(n *harness.SimNode) { s.Leave(n); c.allGetIt(2); add() },
				func(n *harness.SimNode) { n.Freeze(); c.allGetIt(2); n.Thaw() },
			}
			if fenced {
				faults = append(faults, func(n *harness.SimNode) { s.Isolate(n); c.allGetIt(2); s.Net.Heal() })
			}
			for range 3 {
				add()
			}
			for _, fault := range faults {
				s.Agreed()
				victim := c.allGetIt(3)
				if s.BackedUp(1); harness.OneIn(r, 2) {
					victim = ownerOf(s, "a")
				}
				fault(victim)
			}
			c.allGetIt(3)
		})
	})
}

// Connections are reset all the time, so answers to writes are lost. No lock is lost, and none is left
// behind for its TTL.
func TestSimLostAnswers(t *testing.T) {
	slow.NotShort(t)
	harness.Simulate(t, 1, sim.Link{Latency: 5 * time.Millisecond}, func(s *harness.Simulation) {
		nodes, c, r := s.Cluster(3), newContest(s, time.Hour), rand.New(rand.NewPCG(1, 1))
		defer c.end()
		owner := ownerOf(s, "a")
		var lockers []*Locker
		for _, n := range nodes {
			if n != owner {
				lockers = append(lockers, c.enter(n))
			}
		}
		for range 30 {
			c.allGetIt(1)
			time.Sleep(time.Duration(r.IntN(100)) * time.Millisecond)
			for _, n := range nodes {
				if n != owner {
					s.Net.ResetStreams(n.Host.Name(), owner.Host.Name())
				}
			}
			time.Sleep(time.Second)
		}
		c.allGetIt(2)
		var unanswered uint64
		for _, n := range nodes {
			unanswered += n.Stats().Peers[owner.Name()].Failures
		}
		lost, failed := lockers[0].Stats().Lost+lockers[1].Stats().Lost, lockers[0].c.Stats().FailedWrites
		if lost > 0 || failed > 0 || unanswered == 0 {
			s.Errorf("%d locks were lost and %d calls failed, after %d requests without an answer", lost, failed, unanswered)
		}
	})
}

// A call gives up while its write waits for a paused backup. The write takes effect later, and is taken back.
func TestSimGivingUpLeavesNoLock(t *testing.T) {
	harness.Simulate(t, 2, sim.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		owner, backup := ownerOf(s, "a"), nodes[0]
		if backup == owner {
			backup = nodes[1]
		}
		l := open(s.T, owner.Node, 0)
		s.Settled()
		backup.Freeze()
		ctx, cancel := context.WithTimeout(s.T.Context(), 200*time.Millisecond)
		defer cancel()
		if _, err := l.TryLock(ctx, "a"); !errors.Is(err, cluster.ErrUnavailable) || errors.Is(err, ErrHeld) || l.Stats().Failed != 1 {
			s.Errorf("%v, %+v", err, l.Stats())
		}
		time.Sleep(200 * time.Millisecond)
		backup.Thaw()
		time.Sleep(time.Second)
		take(s.T, l, "a")
	})
}

// With the default TTL a holder keeps its lock while the entry's owner hangs, from just before a renewal on.
func TestSimHolderOutlastsFailover(t *testing.T) {
	slow.NotShort(t)
	harness.Simulate(t, 3, sim.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		owner, holder := ownerOf(s, "a"), nodes[0]
		if holder == owner {
			holder = nodes[1]
		}
		l := open(s.T, holder.Node, 0)
		k := take(s.T, l, "a")
		time.Sleep(defaultTTL/3 - 10*time.Millisecond)
		s.Crash(true, owner)
		time.Sleep(2 * defaultTTL)
		wantHeld(s.T, l, "a")
		if err := k.Unlock(s.T.Context()); err != nil || l.Stats().RenewalsFailed == 0 {
			s.Errorf("%v, %+v", err, l.Stats())
		}
	})
}

// Without a backup a crash loses the lock. The holder is told, and tokens rise even after all nodes were gone.
func TestSimTotalLoss(t *testing.T) {
	harness.Simulate(t, 4, sim.LAN(), func(s *harness.Simulation) {
		s.Change = harness.Backups(0)
		nodes := s.Cluster(2)
		owner, holder := ownerOf(s, "a"), nodes[0]
		if holder == owner {
			holder = nodes[1]
		}
		owner.Host.SetClock(10*time.Minute, 0)
		l := open(s.T, holder.Node, 0)
		first := take(s.T, l, "a")
		s.Crash(false, owner)
		time.Sleep(time.Second)
		second := take(s.T, l, "a")
		if cause := context.Cause(first.Context()); !errors.Is(cause, ErrLost) || second.Token() <= first.Token() {
			s.Errorf("the cause is %v, and the token %d follows %d", cause, second.Token(), first.Token())
		}
		s.Crash(false, holder)
		time.Sleep(10 * time.Minute) // what the owner's clock was ahead
		if third := take(s.T, open(s.T, s.Join("new").Node, 0), "a"); third.Token() <= second.Token() {
			s.Errorf("in a new cluster the token %d follows %d", third.Token(), second.Token())
		}
	})
}
