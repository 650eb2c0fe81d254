//go:build long

package node_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimFenceEndsReadsBeforeOthersWrite(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), cutOffNodeServesNoOldValue)
}

// A node that hears nobody keeps its table until Patience is over. So only its authority stops its reads.
func cutOffNodeServesNoOldValue(s *harness.Simulation) {
	nodes, ctx := newFenced(s, 3).All(), s.T.Context()
	owner, writer := nodes[0], nodes[1]
	key := s.OwnedBy(owner, "c", 1)[0]
	if err := owner.C.Set(ctx, key, []byte("old")); err != nil {
		s.T.Fatal(err)
	}
	s.Isolate(owner)
	harness.Eventually(s.T, "the others write", func() bool { return writer.C.Set(ctx, key, []byte("new")) == nil })
	if value, err := owner.C.Get(ctx, key); err == nil {
		s.Errorf("%s still serves the %s value", owner.Name(), value)
	}
	s.Net.Heal()
	s.Agreed()
}

// After a cut, the larger side soon serves everything. The smaller one serves nothing: each Get
// is a miss at once, and each write fails with ErrUnavailable.
func TestSimFenceSides(t *testing.T) {
	harness.Simulate(t, 21, simnet.LAN(), func(s *harness.Simulation) {
		f := newFenced(s, 3)
		nodes, ctx := f.All(), context.Background()
		two, three := nodes[:2], nodes[2:]
		s.Fill(50)
		s.Net.Split(harness.HostsOf(two), harness.HostsOf(three), simnet.BlackHole)
		begin := time.Now()
		for _, n := range two {
			harness.Eventually(t, "it is fenced off", node.Of(n).Inside().Authority.FencedOff)
		}
		off := time.Since(begin)
		if off > cluster.FenceFor {
			t.Errorf("the smaller side went on for %v", off)
		}
		for _, n := range two {
			for i := range 50 {
				asked := time.Now()
				if _, err := n.Keep.Get(ctx, harness.Kept(i)); !errors.Is(err, cluster.ErrNotFound) {
					t.Errorf("a Get on the smaller side: %v", err)
				}
				for _, err := range []error{n.Keep.Set(ctx, harness.Kept(i), nil), n.Keep.Delete(ctx, harness.Kept(i)), n.Keep.Clear(ctx)} {
					if !errors.Is(err, cluster.ErrUnavailable) {
						t.Errorf("a write on the smaller side: %v", err)
					}
				}
				if took := time.Since(asked); took > 0 {
					t.Errorf("being refused took %v", took)
				}
			}
			loads := harness.Open(t, n.Node, "loads", cluster.Options[[]byte]{Load: func(context.Context, string) ([]byte, error) { return []byte("loaded"), nil }})
			if v, err := loads.Get(ctx, "k"); err != nil || string(v) != "loaded" {
				t.Errorf("a Load on the smaller side: %q, %v", v, err)
			}
			asked := time.Now()
			many, err := n.Keep.GetMany(ctx, []string{harness.Kept(1), harness.Kept(2)})
			if took := time.Since(asked); len(many) > 0 || !errors.Is(err, cluster.ErrUnavailable) || took > 0 {
				t.Errorf("a GetMany on the smaller side after %v: %v, %v", took, many, err)
			}
		}
		harness.WaitAgreed(t, harness.OnlyNodes(three)...)
		gone := time.Since(begin)
		if gone > 6*time.Second+cluster.FenceFor {
			t.Errorf("the larger side served all after %v", gone)
		}
		time.Sleep(harness.PlainLease(s.Near))
		for i := range 50 {
			if err := three[i%3].Keep.Set(ctx, harness.Kept(i), []byte("new")); err != nil {
				t.Errorf("on the larger side: %v", err)
			}
		}
		if err := three[0].C.Clear(ctx); err != nil {
			t.Errorf("a Clear on the larger side: %v", err)
		}
		f.whole()
		for _, n := range nodes {
			for i := range 50 {
				if v, err := n.Keep.Get(ctx, harness.Kept(i)); err != nil || string(v) != "new" {
					t.Errorf("%s after the cut: %q, %v", n.Name(), v, err)
				}
			}
		}
		t.Logf("the smaller side stopped after %v, the larger served all after %v", off, gone)
	})
}

// refuse lets the hosts of one side refuse the other side's connections from now on. Their
// members are dropped at once although they live.
func (f *fenced) refuse(two, three []*harness.SimNode) {
	for _, a := range three {
		for _, b := range two {
			f.Net.Cut(a.Host.Name(), b.Host.Name(), simnet.Refuse)
			f.Net.ResetStreams(a.Host.Name(), b.Host.Name())
		}
	}
}

// Two members live and are dropped at once. When others may have changed their entries, they
// serve neither these nor near copies of them. That holds also after they are let in again,
// until all slots were taken anew.
func TestSimFenceDroppedAtOnce(t *testing.T) {
	for _, lasts := range []time.Duration{400 * time.Millisecond, 4 * time.Second} {
		harness.Simulate(t, 23, simnet.LAN(), func(s *harness.Simulation) {
			s.Near = 20 * time.Second
			f := newFenced(s, 3)
			ctx := context.Background()
			time.Sleep(s.Near) // leases of earlier owners end
			two, three := f.All()[:2], f.All()[2:]
			keys := append(s.OwnedBy(two[0], "c", 10), s.OwnedBy(two[1], "c", 10)...)
			for _, key := range keys {
				if err := three[0].C.Set(ctx, key, []byte("old")); err != nil {
					t.Fatal(err)
				}
				for _, n := range two {
					if _, err := n.C.Get(ctx, key); err != nil || !serves(n, key) {
						t.Fatalf("%s does not serve %s: %v", n.Name(), key, err)
					}
				}
			}
			f.refuse(two, three)
			cut := time.Now()
			var changed time.Duration
			healed := false
			for changed == 0 || !healed {
				if since := time.Since(cut); since > lasts && !healed {
					healed = true
					s.Net.Heal()
				}
				for i, key := range keys {
					call, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
					err := three[i%3].C.Set(call, key, []byte("new"))
					cancel()
					if err != nil {
						continue
					}
					if changed == 0 {
						changed = time.Since(cut)
					}
					for _, n := range two {
						var hit cache.Hit
						if node.Of(n).Inside().Memory.Find(node.Behind(n.C).Core().Namespace(), ring.NewHasher("c").Hash(key), key, &hit) != 0 && string(hit.Value) == "old" {
							t.Errorf("%v after the cut %s still has the old value of %s", time.Since(cut), n.Name(), key)
						}
					}
				}
				if time.Since(cut) > 30*time.Second {
					t.Fatal("nothing can be changed")
				}
			}
			s.Agreed()
			t.Logf("refused for %v: the first change was acknowledged after %v", lasts, changed)
		})
	}
}
