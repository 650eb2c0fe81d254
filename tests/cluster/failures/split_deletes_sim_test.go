//go:build long

package failures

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

// Two sides of a split write a key at the same moment. In the end all take the same value.
func TestSimSplitWritesAtTheSameTime(t *testing.T) {
	const keys = 100
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = harness.EachSideServes(harness.Backups(1))
		nodes := s.Cluster(4)
		s.Settled()
		s.Net.Split(harness.HostsOf(nodes[:2]), harness.HostsOf(nodes[2:]), simnet.BlackHole)
		s.Apart(nodes[:2], nodes[2:])
		var wg sync.WaitGroup
		for i := range keys {
			time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
			for _, n := range nodes[1:3] {
				wg.Go(func() {
					if err := n.Keep.Set(context.Background(), harness.Kept(i), []byte(n.Name())); err != nil {
						s.Errorf("%v", err)
					}
				})
			}
			wg.Wait()
		}
		s.Net.Heal()
		s.Agreed()
		s.Settled()
		before := make([]string, keys)
		for i := range keys {
			v, err := nodes[0].Keep.Get(context.Background(), harness.Kept(i))
			if err != nil {
				s.Errorf("%v", err)
			}
			before[i] = string(v)
		}
		s.Kill(nodes[3])
		s.Agreed()
		time.Sleep(harness.NearTTL)
		for i := range keys {
			if v, err := nodes[0].Keep.Get(context.Background(), harness.Kept(i)); string(v) != before[i] {
				s.Errorf("%s was %s, and is %s from its backup: %v", harness.Kept(i), before[i], v, err)
			}
		}
	})
}

// A Delete on one side of a split removes a value that a member of that side had read or set
// before the split, even if the clock of its owner on the other side was ahead.
func TestSimSplitDeletesWhatWasKnown(t *testing.T) {
	for _, read := range []bool{true, false} {
		t.Run(fmt.Sprintf("read=%v", read), func(t *testing.T) { deletesWhatWasKnown(t, read) })
	}
}

func deletesWhatWasKnown(t *testing.T, read bool) {
	harness.Simulate(t, 2, simnet.LAN(), func(s *harness.Simulation) {
		s.Change, s.Near = harness.Backups(0), -1
		nodes, ctx := s.Cluster(4), context.Background()
		s.Settled()
		one, others := nodes[0], nodes[1:]
		harness.Drift(one.Host, one.Node, 10*time.Minute)
		keys := s.OwnedBy(one, "c", 20)
		for i, key := range keys {
			setter := others[i%3]
			if read {
				setter = one
			}
			if err := setter.C.Set(ctx, key, []byte("old")); err != nil {
				t.Fatal(err)
			}
			if !read {
				continue
			}
			if _, err := others[i%3].C.Get(ctx, key); err != nil {
				t.Fatal(err)
			}
		}
		s.Net.Split(harness.HostsOf(nodes[:1]), harness.HostsOf(others), simnet.BlackHole)
		s.Apart(others)
		for i, key := range keys {
			if err := others[i%3].C.Delete(ctx, key); err != nil {
				t.Fatal(err)
			}
		}
		s.Net.Heal()
		s.Agreed()
		for _, key := range keys {
			for _, n := range nodes {
				if v, err := n.C.Get(ctx, key); !errors.Is(err, cluster.ErrNotFound) {
					t.Errorf("%s has %s again: %q, %v", n.Name(), key, v, err)
				}
			}
		}
	})
}

// deletedApart splits a cluster, lets then delete keys on the side b, and checks that the values
// of the side a do not come back when the split is healed. then returns the deleted keys.
func deletedApart(t *testing.T, then func(s *harness.Simulation, a, b []*harness.SimNode) (keys []string)) {
	t.Helper()
	harness.Simulate(t, 3, simnet.LAN(), func(s *harness.Simulation) {
		s.Change, s.Near = harness.EachSideServes(harness.Backups(0)), -1
		nodes, ctx := s.Cluster(4), context.Background()
		s.Settled()
		for i := range 60 {
			if err := nodes[i%4].C.Set(ctx, fmt.Sprint("k", i), []byte("old")); err != nil {
				t.Fatal(err)
			}
		}
		a, b := nodes[:2], nodes[2:]
		s.Net.Split(harness.HostsOf(a), harness.HostsOf(b), simnet.BlackHole)
		s.Apart(a, b)
		keys := then(s, a, b)
		s.Net.Heal()
		s.Agreed()
		for _, k := range keys {
			if v, err := nodes[0].C.Get(ctx, k); !errors.Is(err, cluster.ErrNotFound) {
				t.Errorf("%s is back: %q, %v", k, v, err)
			}
		}
		if len(keys) == 0 {
			t.Error("nothing was deleted")
		}
	})
}

// A key was deleted and set again, with a time to live that is longer than deletions are
// remembered. When that has expired, the value from before the Delete does not come back.
func TestSimSplitDeletedAndSetAgain(t *testing.T) {
	for _, ttl := range []time.Duration{5 * time.Minute, 15 * time.Minute} {
		for _, clear := range []bool{false, true} {
			t.Run(fmt.Sprintf("ttl=%v/clear=%v", ttl, clear), func(t *testing.T) {
				deletedApart(t, func(_ *harness.Simulation, a, b []*harness.SimNode) (keys []string) {
					ctx := context.Background()
					for i := range 60 {
						keys = append(keys, fmt.Sprint("k", i))
					}
					all := func(f func(i int, key string) error) {
						for i, key := range keys {
							if err := f(i%2, key); err != nil {
								t.Fatal(err)
							}
						}
					}
					if clear { // less often than the other side, which sets all again
						all(func(i int, _ string) error { return a[i].C.Clear(ctx) })
						all(func(i int, key string) error { return a[i].C.Set(ctx, key, []byte("old")) })
						time.Sleep(time.Second)
						all(func(i int, key string) error { return b[i].C.Set(ctx, key, []byte("newer")) })
						if err := b[0].C.Clear(ctx); err != nil {
							t.Fatal(err)
						}
					} else {
						all(func(i int, key string) error { return b[i].C.Delete(ctx, key) })
					}
					all(func(i int, key string) error { return b[i].C.Set(ctx, key, []byte("new"), cluster.TTL(ttl)) })
					time.Sleep(16 * time.Minute)
					return keys
				})
			})
		}
	}
}

// A node that joins one side of a split remembers what is deleted there, because the other side
// has not heard of it.
func TestSimSplitJoinerRemembers(t *testing.T) {
	deletedApart(t, func(s *harness.Simulation, a, b []*harness.SimNode) (keys []string) {
		h := s.Host()
		s.Net.Split([]string{h.Name()}, harness.HostsOf(a), simnet.BlackHole)
		d := s.StartOn(h, "joiner", []string{b[0].GossipAddr()}, s.Change)
		s.Use(d)
		s.Apart(append([]*harness.SimNode{d}, b...))
		for i := range 60 {
			k := fmt.Sprint("k", i)
			if d.Where("c", k).Owner != "joiner" {
				continue
			}
			if err := b[i%2].C.Delete(context.Background(), k); err != nil {
				t.Fatal(err)
			}
			keys = append(keys, k)
		}
		time.Sleep(11 * time.Minute)
		return keys
	})
}
