//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A node whose process was stopped serves no value that was changed meanwhile: not from its own
// entries, not from near copies, and to no caller. There is no fence.
func TestSimFrozenNodeServesNothingStale(t *testing.T) {
	for _, lasts := range []time.Duration{1500 * time.Millisecond, 4 * time.Second, 10 * time.Second, time.Minute} {
		harness.Simulate(t, 31, simnet.LAN(), func(s *harness.Simulation) {
			ctx := context.Background()
			s.Near = 20 * time.Second
			nodes := s.Cluster(3)
			late := s.Join("late")
			s.Agreed()
			time.Sleep(s.Near)
			var keys []string
			owned := 0
			for i := range 100 {
				key := fmt.Sprint("k", i)
				keys = append(keys, key)
				if err := nodes[i%3].C.Set(ctx, key, []byte("old")); err != nil {
					t.Fatal(err)
				}
				if _, err := late.C.Get(ctx, key); err != nil {
					t.Fatal(err)
				}
				if !serves(late, key) {
					t.Errorf("%s is not in its memory", key)
				}
				if late.Where("c", key).Serving {
					owned++
				}
			}
			late.Freeze()
			time.Sleep(lasts)
			if serves(late, keys[0]) {
				t.Error("it serves without knowing the time")
			}
			changed := make(map[string]bool)
			for i, key := range keys {
				short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
				changed[key] = nodes[i%3].C.Set(short, key, []byte("new")) == nil
				cancel()
			}
			late.Proc.Thaw()
			for _, key := range keys {
				if serves(late, key) {
					t.Errorf("%s: it serves as if nothing had been", key)
				}
			}
			woken := time.Now()
			late.Stall.Resume()
			news := 0
			for _, key := range keys {
				v, err := late.C.Get(ctx, key)
				switch {
				case changed[key] && err == nil && string(v) == "new":
					news++
				case changed[key] && err == nil:
					t.Errorf("%s is %q %v after it went on", key, v, time.Since(woken))
				case err != nil && !errors.Is(err, cluster.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable):
					t.Error(err)
				}
			}
			s.Agreed()
			t.Logf("stopped for %v, with %d keys of its own: %d were changed meanwhile; agreed %v after it went on", lasts, owned, news, time.Since(woken))
			harness.Eventually(t, "it serves again", func() bool { return node.Of(late).Inside().Authority.MayAnswer() })
			for _, n := range s.All() {
				for _, key := range keys {
					if v, err := n.C.Get(ctx, key); changed[key] && (err != nil || string(v) != "new") {
						t.Errorf("%s: %s is %q, %v", n.Name(), key, v, err)
					}
				}
			}
		})
	}
}

// Such a node does not report a miss either, because the entry may have been written meanwhile.
// Others may ask it before it knows that they have served its slots. They ask for a cache that it
// knows, and for another. With the fence it has no quorum then, and the caller does not take its
// answer for a miss.
func TestSimFrozenNodeReportsNoMiss(t *testing.T) {
	for _, fence := range []int{0, 2} {
		harness.Simulate(t, 33, simnet.LAN(), func(s *harness.Simulation) {
			ctx := context.Background()
			start := func(name string, near time.Duration) *harness.SimNode {
				n := s.StartOn(s.Host(), name, s.Addrs(), func(c *cluster.Config) { c.Fence, c.NearTTL = fence, near })
				s.Use(n)
				return n
			}
			askers := []*harness.SimNode{start("asker", -1), start("copier", 5*time.Second)}
			late := start("late", 5*time.Second)
			for _, n := range s.All() {
				harness.WaitActive(t, n.Node)
			}
			s.Agreed()
			time.Sleep(11 * time.Second)
			keys := map[string][]string{"c": s.OwnedBy(late, "c", 3), "unheard of": s.OwnedBy(late, "unheard of", 3)}
			late.Stall.Stop()
			time.Sleep(3 * time.Second)
			ask := func(want error) {
				for _, n := range askers {
					for name, keys := range keys {
						c := harness.OpenBytes(t, n.Node, name)
						short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
						if v, err := c.Get(short, keys[0]); !errors.Is(err, want) {
							t.Errorf("fence %d, %s, %s: Get: %q, %v, want %v", fence, n.Name(), name, v, err, want)
						}
						cancel()
						short, cancel = context.WithTimeout(ctx, 100*time.Millisecond)
						got, err := c.GetMany(short, keys)
						if err == nil {
							err = cluster.ErrNotFound
						}
						if len(got) > 0 || !errors.Is(err, want) {
							t.Errorf("fence %d, %s, %s: GetMany: %q, %v, want %v", fence, n.Name(), name, got, err, want)
						}
						cancel()
					}
				}
			}
			ask(cluster.ErrUnavailable)
			late.Stall.Resume()
			harness.Eventually(t, "it is awake", node.Of(late).Inside().Authority.MayAnswer)
			ask(cluster.ErrNotFound)
		})
	}
}

// A caller that asks after the freeze does not share a load that began before it. The loader may
// have read a value that was overwritten since.
func TestSimFrozenNodeSharesNoLoad(t *testing.T) {
	harness.Simulate(t, 34, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		s.Near = -1
		asker := s.Cluster(2)[0]
		late := s.Join("late")
		s.Settled()
		keys := s.OwnedBy(late, "loaded", 2)
		loading := func(n *harness.SimNode, load func(context.Context, string) ([]byte, error)) *cluster.Cache[[]byte] {
			return harness.Open(t, n.Node, "loaded", cluster.Options[[]byte]{Load: load})
		}
		read := make(chan struct{})
		there := loading(late, func(context.Context, string) ([]byte, error) {
			<-read
			return []byte("old"), nil
		})
		here := loading(asker, func(context.Context, string) ([]byte, error) { return []byte("new"), nil })
		var calls sync.WaitGroup
		for _, key := range keys {
			calls.Go(func() { // ends with the run
				if v, err := there.Get(ctx, key); string(v) != "old" && !errors.Is(err, cluster.ErrUnavailable) {
					t.Errorf("a caller from before the stop: %q, %v", v, err)
				}
			})
		}
		time.Sleep(100 * time.Millisecond)
		late.Stall.Stop()
		time.Sleep(3 * time.Second)
		calls.Go(func() {
			if v, err := here.Get(ctx, keys[0]); string(v) != "new" {
				t.Errorf("Get: %q, %v", v, err)
			}
		})
		calls.Go(func() {
			got, err := here.GetMany(ctx, keys)
			for _, key := range keys {
				if string(got[key]) != "new" {
					t.Errorf("GetMany: %q, %v", got[key], err)
				}
			}
		})
		time.Sleep(100 * time.Millisecond)
		close(read)
		calls.Wait()
		late.Stall.Resume()
		harness.Eventually(t, "it is awake", node.Of(late).Inside().Authority.MayAnswer)
	})
}

// A node that was frozen so briefly that it stayed in every table asks the others and goes on.
func TestSimFrozenNodeStaysMember(t *testing.T) {
	harness.Simulate(t, 32, simnet.LAN(), func(s *harness.Simulation) {
		s.Cluster(2)
		late := s.Join("late")
		s.Settled()
		key := s.OwnedBy(late, "c", 1)[0]
		if err := late.C.Set(context.Background(), key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		before := node.Of(late).Inside().Members.View()
		late.Stall.Stop()
		time.Sleep(3 * time.Second)
		late.Stall.Resume()
		begin := time.Now()
		if v, err := late.C.Get(context.Background(), key); err != nil || string(v) != "v" {
			t.Errorf("%q, %v", v, err)
		}
		if took := time.Since(begin); took > 100*time.Millisecond {
			t.Errorf("asking took %v", took)
		}
		if node.Of(late).Inside().Members.View() != before {
			t.Error("the table is another")
		}
	})
}
