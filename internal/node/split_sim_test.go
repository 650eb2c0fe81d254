package node_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// After a cut is healed, a cluster may need this long to agree on its members, and after that to
// agree on every key.
const (
	membersWithin = 30 * time.Second
	keysWithin    = 10 * time.Second
)

// splitCluster is a cluster of six that is split, and what its keys must have in the end.
type splitCluster struct {
	*harness.Simulation
	nodes [2][]*harness.SimNode
	r     *rand.Rand
	want  map[string]string // the values in keep; other keys were deleted
	// unsure are keys with a write that failed. It may take effect at any time, even late from
	// a stream that was cut off.
	unsure map[string]bool
	keys   int
	acked  int
}

func newSplitCluster(s *harness.Simulation, one int, change func(*cluster.Config)) *splitCluster {
	d := &splitCluster{Simulation: s, r: rand.New(rand.NewPCG(s.Seed, 6)), want: make(map[string]string), unsure: make(map[string]bool)}
	s.Change = change
	s.Near = []time.Duration{-1, time.Second, 0}[d.r.IntN(3)]
	all := s.Cluster(6)
	d.nodes = [2][]*harness.SimNode{all[:one], all[one:]}
	s.Settled()
	for i := range 200 {
		d.set(all[i%6], i)
		d.keys++
	}
	for i := range 20 {
		if err := all[i%6].C.Set(context.Background(), fmt.Sprint("cleared", i), []byte("v")); err != nil {
			s.Errorf("before the cut: %v", err)
		}
	}
	return d
}

func (d *splitCluster) hosts(side int) []string {
	var list []string
	for _, n := range d.nodes[side] {
		list = append(list, n.Host.Name())
	}
	return list
}

func (d *splitCluster) set(n *harness.SimNode, i int) {
	v := d.History.Next()
	if err := n.Keep.Set(context.Background(), harness.Kept(i), []byte(v)); err == nil {
		d.want[harness.Kept(i)] = v
		d.acked++
	} else {
		d.unsure[harness.Kept(i)] = true
	}
}

func (d *splitCluster) delete(n *harness.SimNode, i int) {
	if err := n.Keep.Delete(context.Background(), harness.Kept(i)); err == nil {
		delete(d.want, harness.Kept(i))
		d.acked++
	} else {
		d.unsure[harness.Kept(i)] = true
	}
}

// live writes and deletes on both sides, one after the other, so that it is clear which write
// of a key came later.
func (d *splitCluster) live(lasts time.Duration) {
	for end := time.Now().Add(lasts); time.Now().Before(end); {
		side := d.nodes[d.r.IntN(2)]
		n, i := side[d.r.IntN(len(side))], d.r.IntN(d.keys)
		if d.r.IntN(3) == 0 {
			d.delete(n, i)
		} else {
			d.set(n, i)
		}
		time.Sleep(3 * time.Millisecond)
	}
}

// healed checks that all agree in time, and on what was written last.
func (d *splitCluster) healed(what string) {
	d.T.Helper()
	begin := time.Now()
	var members time.Duration
	for members == 0 {
		agreed := true
		for _, n := range d.All() {
			agreed = agreed && len(node.Of(n).Inside().Members.View().Table.Active) == len(d.All()) &&
				node.Of(n).Inside().Members.View().Table.Digest == node.Of(d.All()[0]).Inside().Members.View().Table.Digest
		}
		if since := time.Since(begin); agreed || since > 2*membersWithin {
			members = since
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	if members > membersWithin {
		d.Errorf("%s: all agreed on the members after %v: %+v", what, members, d.All()[0].Members())
	}
	bad := ""
	for {
		if bad = d.different(); bad == "" || time.Since(begin) > members+keysWithin {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	if bad != "" {
		d.Errorf("%s: %v after all agreed on the members: %s", what, time.Since(begin)-members, bad)
	}
	d.T.Logf("%s: all agreed on the members after %v, on every key after %v; %d writes acknowledged, %d keys unsure", what,
		members.Round(time.Millisecond), time.Since(begin).Round(time.Millisecond), d.acked, len(d.unsure))
}

// different names an entry that a node should not have, or that it lacks.
func (d *splitCluster) different() string {
	for _, n := range d.All() {
		for i := range d.keys {
			want, there := d.want[harness.Kept(i)]
			v, err := n.Keep.Get(context.Background(), harness.Kept(i))
			switch {
			case d.unsure[harness.Kept(i)]:
			case err != nil && !errors.Is(err, cluster.ErrNotFound):
				return fmt.Sprintf("%s: %s: %v", n.Name(), harness.Kept(i), err)
			case err == nil && !there:
				return fmt.Sprintf("%s: %s was deleted and is %s", n.Name(), harness.Kept(i), v)
			case there && string(v) != want:
				return fmt.Sprintf("%s: %s is %q and was set to %s", n.Name(), harness.Kept(i), v, want)
			}
		}
		for i := range 20 {
			if v, err := n.C.Get(context.Background(), fmt.Sprint("cleared", i)); !errors.Is(err, cluster.ErrNotFound) {
				return fmt.Sprintf("%s: cleared%d is %q, %v", n.Name(), i, v, err)
			}
		}
	}
	return ""
}

// P3: a cluster of six was split 3:3 or 5:1. Soon after the split is healed, all agree on
// everything, and no entry comes back that was deleted or cleared meanwhile.
func TestSimSplit(t *testing.T) {
	slow.Long(t)
	// After 10 minutes, deletions are forgotten. Then entries that only one side has may be lost.
	lengths := []time.Duration{5 * time.Second, time.Minute, 9 * time.Minute}
	for _, one := range []int{3, 5} {
		for _, lasts := range lengths {
			for _, cut := range []sim.Cut{sim.BlackHole, sim.Refuse} {
				what := fmt.Sprintf("%d:%d for %v, cut %d", one, 6-one, lasts, cut)
				t.Run(what, func(t *testing.T) {
					harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
						harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
							d := newSplitCluster(s, one, nil)
							s.Net.Split(d.hosts(0), d.hosts(1), cut)
							begin := time.Now()
							d.live(min(lasts, 5*time.Second))
							if lasts > 5*time.Second {
								// Once each side is a cluster of its own, nothing fails.
								for _, nodes := range d.nodes {
									harness.WaitAgreed(t, harness.OnlyNodes(nodes)...)
									time.Sleep(harness.PlainLease(s.Near)) // leases of the other side end
									t.Logf("%d nodes went on by themselves after %v", len(nodes), time.Since(begin))
									for i := range 100 {
										n, k := nodes[i%len(nodes)], d.r.IntN(d.keys)
										before := d.acked
										if i%3 == 0 {
											d.delete(n, k)
										} else {
											d.set(n, k)
										}
										if d.acked == before {
											t.Errorf("a write on a side of its own failed")
										}
										time.Sleep(3 * time.Millisecond)
									}
								}
							}
							side := d.r.IntN(2)
							if one > 3 && lasts < cluster.DefaultPatience { // the minority begins no clear yet
								side = 0
							}
							if err := d.nodes[side][0].C.Clear(context.Background()); err != nil && lasts > 5*time.Second {
								t.Errorf("a clear failed: %v", err)
							}
							time.Sleep(max(0, lasts-time.Since(begin)))
							s.Net.Heal()
							d.healed(what)
						})
					})
				})
			}
		}
	}
}

// A hears B, and B does not hear A.
func TestSimOneWayCut(t *testing.T) {
	slow.Long(t)
	for _, lasts := range []time.Duration{10 * time.Second, time.Minute} {
		harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
			harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
				d := newSplitCluster(s, 3, nil)
				for _, a := range d.hosts(0) {
					for _, b := range d.hosts(1) {
						s.Net.Cut(a, b, sim.BlackHole)
					}
				}
				begin := time.Now()
				d.live(3 * time.Second)
				_ = d.nodes[0][0].C.Clear(context.Background())
				time.Sleep(lasts - time.Since(begin))
				s.Net.Heal()
				_ = d.All()[0].C.Clear(context.Background())
				d.healed(fmt.Sprint("one way only for ", lasts))
			})
		})
	}
}

// A link that comes and goes.
func TestSimFlappingCut(t *testing.T) {
	slow.Long(t)
	harness.EachSeed(t, 2, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
			d := newSplitCluster(s, 3+int(seed%3), nil)
			for range 12 {
				s.Net.Split(d.hosts(0), d.hosts(1), sim.BlackHole)
				d.live(time.Duration(200+d.r.IntN(4000)) * time.Millisecond)
				s.Net.Heal()
				d.live(time.Duration(200+d.r.IntN(4000)) * time.Millisecond)
			}
			harness.Eventually(s.T, "a clear succeeds", func() bool { return d.All()[0].C.Clear(context.Background()) == nil })
			d.healed("a link that came and went 12 times")
		})
	})
}
