package node_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// writesWithin is the WriteTimeout of the session stores.
const writesWithin = 8 * time.Second

// hang is three nodes with a cache of sessions. The first node is the one that hangs.
type hang struct {
	*harness.Simulation
	nodes  []*harness.SimNode
	caches []*cluster.Cache[string]
	calls  sync.WaitGroup
}

func simulateHang(t *testing.T, change func(*cluster.Config), f func(h *hang)) {
	t.Helper()
	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
		s.Change = change
		f(newHang(s))
	})
}

func newHang(s *harness.Simulation) *hang {
	s.Quiet = true
	h := &hang{Simulation: s, nodes: s.Cluster(3)}
	h.caches = harness.OpenEach(s.T, harness.OnlyNodes(h.nodes), "sessions", cluster.Options[string]{TTL: time.Hour, KeepDeleted: time.Minute, WriteTimeout: writesWithin})
	time.Sleep(6 * time.Second) // the leases of earlier owners end
	return h
}

// must makes a call in the background that has to succeed within 6 s.
func (h *hang) must(what string, call func(ctx context.Context) error) {
	h.calls.Go(func() {
		begun := time.Now()
		if err := call(context.Background()); err != nil || time.Since(begun) > 6*time.Second {
			h.Errorf("%s has returned %v after %v", what, err, time.Since(begun))
		}
	})
}

func (h *hang) store(c *cluster.Cache[string], key, value string) {
	h.must("a Set", func(ctx context.Context) error { return c.Set(ctx, key, value, cluster.Tags(key)) })
}

// expect checks a key on some nodes. The value "" is a miss.
func (h *hang) expect(caches []*cluster.Cache[string], key, want string) {
	h.T.Helper()
	for _, c := range caches {
		if got, err := c.Get(context.Background(), key); got != want || err != nil && !failure.IsMiss(err) {
			h.Errorf("%s is %q, %v on %s, want %q", key, got, err, harness.NodeOf(c).Name(), want)
		}
	}
}

// resume lets the first node go on, and waits until it is a member like the others.
func (h *hang) resume() {
	h.nodes[0].Thaw()
	time.Sleep(20 * time.Second)
	h.Agreed()
}

// The paused node is the owner of some keys, the backup of others, and has a lease on the rest.
func TestSimWritesOutlastAPause(t *testing.T) {
	slow.Test(t)
	for name, change := range map[string]func(*cluster.Config){
		"default": nil,
		"fence":   func(c *cluster.Config) { c.Fence = 2 },
		"skewed": func(c *cluster.Config) {
			if wall := harness.Env(c).Wall; c.Name == "n1" {
				harness.Env(c).Wall = func() time.Time { return wall().Add(-time.Minute) }
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulateHang(t, change, func(h *hang) {
				const users = 60
				c, want := h.caches[1], make(map[string]string)
				for i := range users {
					for _, kind := range []string{"logout", "remove", "change", "update", "tag"} {
						h.store(h.caches[2], fmt.Sprint(kind, i), "old")
						h.calls.Wait()
						h.expect(h.caches[:2], fmt.Sprint(kind, i), "old")
					}
				}
				h.nodes[0].Freeze()
				for i := range users {
					key := func(kind, value string) string {
						want[fmt.Sprint(kind, i)] = value
						return fmt.Sprint(kind, i)
					}
					h.store(c, key("login", "new"), "new")
					h.store(c, key("change", "new"), "new")
					logout, remove, update, create, tag := key("logout", ""), key("remove", ""), key("update", "old+"), key("create", "+"), key("tag", "")
					h.must("a Delete", func(ctx context.Context) error { return c.Delete(ctx, logout, logout+"'") })
					h.must("an InvalidateTags", func(ctx context.Context) error { return c.InvalidateTags(ctx, tag) })
					h.must("a Remove", func(ctx context.Context) error {
						found, err := c.Remove(ctx, remove)
						if err == nil && !found {
							return cluster.ErrNotFound
						}
						return err
					})
					for _, key := range []string{update, create} {
						h.must("an Update", func(ctx context.Context) error {
							_, err := c.Update(ctx, key, func(old string, _ bool) (string, error) { return old + "+", nil })
							return err
						})
					}
					time.Sleep(time.Duration(i) * 2 * time.Millisecond)
				}
				h.calls.Wait()
				h.resume()
				for key, value := range want {
					h.expect(h.caches, key, value)
				}
			})
		})
	}
}

// An owner of protocol 5.0 knows no stamp, so only a Set whose owner hangs fails.
func TestSimOldOwnersAndAPause(t *testing.T) {
	simulateHang(t, harness.AsProtocol(0), func(h *hang) {
		keys, c := h.OwnedBy(h.nodes[0], "sessions", 2), h.caches[1]
		h.store(c, keys[0], "old")
		h.calls.Wait()
		h.nodes[0].Freeze()
		defer h.resume()
		h.must("a Delete", func(ctx context.Context) error { return c.Delete(ctx, keys[0]) })
		h.must("a Clear", c.Clear)
		if err := c.Set(context.Background(), keys[1], "new"); !errors.Is(err, cluster.ErrUnavailable) {
			h.Errorf("a Set returns %v", err)
		}
		h.calls.Wait()
	})
}

// The owner executes a Set, and its answer is lost. Another node reads the value and makes a call.
func TestSimSetWhoseAnswerIsLost(t *testing.T) {
	ctx := context.Background()
	for _, tt := range []struct {
		name string
		then func(c *cluster.Cache[string], key string) error
		want string
	}{
		{"nothing", func(*cluster.Cache[string], string) error { return nil }, "first"},
		{"set", func(c *cluster.Cache[string], key string) error { return c.Set(ctx, key, "second") }, "second"},
		{"delete", func(c *cluster.Cache[string], key string) error { return c.Delete(ctx, key) }, ""},
		{"expiry", func(c *cluster.Cache[string], key string) error {
			return c.Set(ctx, key, "second", cluster.TTL(time.Millisecond))
		}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			simulateHang(t, nil, func(h *hang) {
				var key string
				for _, k := range h.OwnedBy(h.nodes[0], "sessions", 50) {
					if h.nodes[0].Where("sessions", k).Backups[0] == h.nodes[2].Name() {
						key = k
					}
				}
				h.Net.SetLink(h.nodes[0].Host.Name(), h.nodes[1].Host.Name(), sim.Link{Cut: sim.BlackHole})
				var err error
				h.calls.Go(func() { err = h.caches[1].Set(ctx, key, "first") })
				time.Sleep(50 * time.Millisecond)
				h.expect(h.caches[2:], key, "first")
				if err := tt.then(h.caches[2], key); err != nil {
					h.Errorf("%v", err)
				}
				h.Crash(true, h.nodes[0])
				h.calls.Wait()
				if tt.want == "first" && err != nil || tt.want != "first" && !errors.Is(err, calls.ErrUnproved) {
					h.Errorf("the Set returns %v", err)
				}
				h.expect(h.caches[1:], key, tt.want)
			})
		})
	}
}

// A Set that waits for a paused owner does not undo what another node removes meanwhile.
func TestSimRepeatedSetAfterRemoval(t *testing.T) {
	ctx := context.Background()
	for name, remove := range map[string]func(c *cluster.Cache[string]) error{
		"clear": func(c *cluster.Cache[string]) error { return c.Clear(ctx) },
		"tag":   func(c *cluster.Cache[string]) error { return c.InvalidateTags(ctx, "user") },
	} {
		t.Run(name, func(t *testing.T) {
			simulateHang(t, nil, func(h *hang) {
				c := harness.Open(t, h.nodes[1].Node, "sessions", cluster.Options[string]{TTL: time.Hour, WriteTimeout: writesWithin}) // no KeepDeleted
				key := h.OwnedBy(h.nodes[0], "sessions", 1)[0]
				h.nodes[0].Freeze()
				var err error
				h.calls.Go(func() { err = c.Set(ctx, key, "late", cluster.Tags("user")) })
				time.Sleep(50 * time.Millisecond)
				h.must("the removal", func(context.Context) error { return remove(h.caches[2]) })
				if h.calls.Wait(); !errors.Is(err, calls.ErrUnproved) {
					h.Errorf("the Set returns %v", err)
				}
				h.resume()
				h.expect(h.caches, key, "")
			})
		})
	}
}

// KeepDeleted refuses Sets for 5 s after a clear. A Set that waits for a lease may take longer than that.
func TestSimWaitingSetDoesNotOutlastAClear(t *testing.T) {
	simulateHang(t, func(c *cluster.Config) { c.NearTTL = 7 * time.Second }, func(h *hang) {
		ctx := context.Background()
		keys := append(h.OwnedBy(h.nodes[1], "sessions", 10), h.OwnedBy(h.nodes[2], "sessions", 10)...)
		for _, key := range keys {
			h.store(h.caches[2], key, "old")
			h.calls.Wait()
			h.expect(h.caches[:1], key, "old")
		}
		h.nodes[0].Freeze()
		for _, key := range keys {
			h.calls.Go(func() { _ = h.caches[1].Set(ctx, key, "late") }) // nil if it comes before the clear
		}
		time.Sleep(50 * time.Millisecond)
		h.must("a Clear", h.caches[2].Clear)
		h.calls.Wait()
		h.resume()
		for _, key := range keys {
			h.expect(h.caches[1:2], key, "")
		}
	})
}

// Reads, Add, and callers with a deadline of their own do not wait for the failover.
func TestSimWriteTimeoutHasLimits(t *testing.T) {
	simulateHang(t, nil, func(h *hang) {
		key, c := h.OwnedBy(h.nodes[0], "sessions", 1)[0], h.caches[1]
		counters := harness.Open(t, h.nodes[1].Node, "counters", cluster.Options[int]{WriteTimeout: writesWithin})
		h.nodes[0].Freeze()
		defer h.resume()
		fails := func(what string, within time.Duration, call func(ctx context.Context) error) {
			h.calls.Go(func() {
				begun := time.Now()
				if err := call(context.Background()); !errors.Is(err, cluster.ErrUnavailable) || time.Since(begun) > within+harness.Slack {
					h.Errorf("%s has returned %v after %v", what, err, time.Since(begun))
				}
			})
		}
		fails("a Get", cluster.DefaultRequestTimeout, func(ctx context.Context) error { _, err := c.Get(ctx, key); return err })
		fails("a Set with a deadline", time.Second/2, func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, time.Second/2)
			defer cancel()
			return c.Set(ctx, key, "new")
		})
		fails("a Delete in another cache", cluster.DefaultRequestTimeout, func(ctx context.Context) error {
			return h.nodes[1].C.Delete(ctx, h.OwnedBy(h.nodes[0], "c", 1)[0])
		})
		fails("an Add", writesWithin, func(ctx context.Context) error {
			_, err := cluster.Add(ctx, counters, h.OwnedBy(h.nodes[0], "counters", 1)[0], 1)
			return err
		})
		h.calls.Wait()
	})
}

// Writes that wait for a failover do not take the room of reads.
func TestSimWaitingWritesLeaveRoomForReads(t *testing.T) {
	slow.Test(t)
	simulateHang(t, nil, func(h *hang) {
		c, healthy := h.caches[1], h.OwnedBy(h.nodes[2], "sessions", 1)[0]
		h.store(h.caches[2], healthy, "old")
		h.calls.Wait()
		key := h.OwnedBy(h.nodes[0], "sessions", 1)[0]
		h.nodes[0].Freeze()
		defer h.resume()
		ctx, cancel := context.WithCancel(context.Background())
		for range registry.CallsPerProcessor * runtime.GOMAXPROCS(0) {
			h.calls.Go(func() { _ = c.Set(ctx, key, "new") })
		}
		time.Sleep(cluster.DefaultRequestTimeout)
		h.expect(h.caches[1:2], healthy, "old")
		if err := c.Set(ctx, key, "new"); !errors.Is(err, failure.ErrCrowded) {
			h.Errorf("one more Set returns %v", err)
		}
		cancel()
		h.calls.Wait()
	})
}

// A container that is throttled is paused for a part of every second.
func TestSimThrottledReplica(t *testing.T) {
	slow.Test(t)
	simulateHang(t, nil, func(h *hang) {
		before := node.Of(h.nodes[1]).Inside().Members.View().Table
		for second := range 30 {
			h.nodes[0].Freeze()
			for i := range 10 {
				if i == 3 {
					h.nodes[0].Thaw()
				}
				key := fmt.Sprint(second, "/", i)
				h.must("a login, a read and a logout", func(ctx context.Context) error {
					err := h.caches[1].Set(ctx, key, "new")
					h.expect(h.caches[1:], key, "new")
					return errors.Join(err, h.caches[2].Delete(ctx, key))
				})
				time.Sleep(100 * time.Millisecond)
				for _, n := range h.nodes {
					if node.Of(n).Inside().Members.View().Table.Digest != before.Digest {
						h.Errorf("the table of %s has changed after %d s", n.Name(), second)
					}
				}
			}
		}
		h.calls.Wait()
	})
}
