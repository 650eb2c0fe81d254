//go:build long

package coherence

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// alarms is a cluster whose nodes have a local cache and one log.
type alarms struct {
	*harness.Simulation
	log   harness.NodeLog
	db    source
	nodes []*harness.SimNode
	rows  map[*harness.SimNode]*localCache
}

func withAlarms(t *testing.T, seed uint64, nodes int, story func(*alarms)) {
	harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
		x := &alarms{Simulation: s, rows: make(map[*harness.SimNode]*localCache)}
		s.Quiet = true
		s.Change = func(c *cluster.Config) { c.Logger = x.log.Logger() }
		for i := range nodes {
			x.nodes = append(x.nodes, x.start(fmt.Sprint("old", i)))
		}
		if nodes > 0 {
			s.BackedUp(1)
		}
		story(x)
	})
}

func (x *alarms) start(name string) *harness.SimNode {
	n := x.Join(name)
	x.rows[n] = openLocal(x.T, n.Node, "rows", localOptions{Load: x.db.load, ChangeTimeout: changeTimeout})
	return n
}

// leaveWhileBusy lets nodes leave, each a pause after the one before. All nodes read and change rows until they leave.
func (x *alarms) leaveWhileBusy(leavers []*harness.SimNode, pause time.Duration) {
	var requests, exits sync.WaitGroup
	ctx, stopAll := context.WithCancel(context.Background())
	drain := make(map[*harness.SimNode]func())
	for _, n := range x.nodes {
		serving, stop := context.WithCancel(ctx)
		rows, drained := x.rows[n], make(chan struct{})
		drain[n] = func() {
			stop()
			<-drained
		}
		requests.Go(func() {
			defer close(drained)
			commit := func(context.Context) error {
				time.Sleep(30 * time.Millisecond)
				return nil
			}
			for serving.Err() == nil {
				_ = n.Change(context.Background(), commit, rows.ForKeys("a"))
				_ = rows.Delete(context.Background(), "b")
				_, _ = rows.Get(context.Background(), "c")
			}
		})
	}
	time.Sleep(100 * time.Millisecond)
	for _, n := range leavers {
		exits.Go(func() {
			drain[n]()
			x.Leave(n)
		})
		time.Sleep(pause)
	}
	exits.Wait()
	stopAll()
	requests.Wait()
}

func (x *alarms) wantNoWarningOfLocalCaches(when string) {
	if x.log.Count("WARN", "local caches") > 0 {
		x.Errorf("%s, the log warns of local caches:\n%s", when, x.log.String())
	}
}

func TestSimCleanExitsDoNotWarn(t *testing.T) {
	withAlarms(t, 1, 3, func(x *alarms) {
		for i := range 12 {
			x.leaveWhileBusy(x.nodes[i%3:i%3+1], 0)
			x.nodes[i%3] = x.start(fmt.Sprint("new", i))
		}
		x.wantNoWarningOfLocalCaches("in a deploy")
	})
	for seed, pause := range []time.Duration{0, time.Millisecond, 10 * time.Millisecond, 50 * time.Millisecond} {
		withAlarms(t, uint64(seed+1), 3, func(x *alarms) {
			x.leaveWhileBusy(x.nodes, pause)
			x.wantNoWarningOfLocalCaches(fmt.Sprintf("when all stop %v apart", pause))
		})
	}
}

// After a commit with an unknown outcome, every node has a running change to hand over.
func TestSimStopWithARunningChangeDoesNotWarn(t *testing.T) {
	for _, fence := range []int{0, 2} {
		for _, pause := range []time.Duration{0, 10 * time.Millisecond, time.Second} {
			withAlarms(t, 1, 0, func(x *alarms) {
				x.Change = func(c *cluster.Config) {
					harness.LogTo(&x.log)(c)
					c.Fence = fence
				}
				x.nodes = x.Cluster(3)
				x.BackedUp(1)
				rows := openLocal(x.T, x.nodes[0].Node, "rows", localOptions{Load: x.db.load, ChangeTimeout: time.Minute})
				_ = x.nodes[0].Change(context.Background(), func(context.Context) error { return errors.New("connection lost") }, rows.ForKeys("a"))
				var exits sync.WaitGroup
				for _, n := range x.nodes {
					exits.Go(func() {
						x.Drop(n)
						_ = n.Leave(context.Background()) // below the fence, the last one has nobody to hand its slots to
						x.Cleanup(n)
					})
					time.Sleep(pause)
				}
				exits.Wait()
				x.wantNoWarningOfLocalCaches(fmt.Sprintf("with a fence of %d, when all stop %v apart", fence, pause))
			})
		}
	}
}
