//go:build long

package defaults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/session"
	"github.com/peercache/peercache/tests/tools/harness"
)

// besideAHungNode opens things on one of three nodes. It then pauses another, which owns the keys that keyOf returns.
func besideAHungNode(t *testing.T, timeout time.Duration, open func(s *harness.Simulation, n *cluster.Node, keyOf func(cache string) string) (check func())) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Quiet, s.Change = true, func(c *cluster.Config) { c.RequestTimeout = timeout }
		nodes := s.Cluster(3)
		check := open(s, nodes[1].Node, func(cache string) string { return s.OwnedBy(nodes[0], cache, 1)[0] })
		time.Sleep(6 * time.Second) // the leases of earlier owners end
		nodes[0].Freeze()
		check()
		nodes[0].Thaw()
		time.Sleep(20 * time.Second)
		s.Agreed()
	})
}

func TestSimCallsWaitForAFailover(t *testing.T) {
	for _, timeout := range []time.Duration{0, 100 * time.Millisecond, 20 * time.Second} {
		t.Run(fmt.Sprint("RequestTimeout ", timeout), func(t *testing.T) {
			besideAHungNode(t, timeout, func(s *harness.Simulation, n *cluster.Node, keyOf func(string) string) func() {
				ctx := context.Background()
				on := func(name string, call func(c *cluster.Cache[int], key string) error) func() error {
					c, key := harness.Open(s.T, n, name, cluster.Options[int]{}), keyOf(name)
					return func() error { return call(c, key) }
				}
				type cache = *cluster.Cache[int]
				limited := map[string]func() error{
					"Read": on("read", func(c cache, key string) error { return errorOf(c.Read(ctx, key)) }), // no backup may answer it
					"Set":  on("set", func(c cache, key string) error { return c.Set(ctx, key, 1) }),
					"Update": on("update", func(c cache, key string) error {
						return errorOf(c.Update(ctx, key, func(int, bool) (int, error) { return 1, nil }))
					}),
				}
				scs, errSCS := scsstore.New(n, scsstore.Options{})
				plain, errPlain := fiberstore.NewPlain(n, fiberstore.PlainOptions{})
				locks, errLocks := lock.New(n, lock.Options{})
				own, errOwn := local.New(n, "local", local.Options[int, int]{})
				must(s.T, errSCS, errPlain, errLocks, errOwn)
				token, plainKey, lockName := keyOf("scs"), keyOf("fiber-plain"), keyOf("locks")
				waiting := map[string]func() error{
					"Delete":         on("delete", func(c cache, key string) error { return c.Delete(ctx, key) }),
					"Clear":          on("clear", func(c cache, _ string) error { return c.Clear(ctx) }),
					"InvalidateTags": on("tags", func(c cache, _ string) error { return c.InvalidateTags(ctx, "t") }),
					"a local Delete": func() error { return own.Delete(ctx, 1) },
					"a login":        func() error { return scs.Commit(token, []byte("ada"), time.Now().Add(time.Hour)) },
					"Fiber's Set":    func() error { return plain.Set(plainKey, []byte("v"), 0) },
					"Lock": func() error {
						held, err := locks.Lock(ctx, lockName)
						if err != nil {
							return err
						}
						return held.Unlock(ctx)
					},
				}
				return func() {
					var calls sync.WaitGroup
					expect := func(name string, call func() error, fails bool) {
						begun := time.Now()
						err := call()
						took := time.Since(begun)
						if fails && (!errors.Is(err, cluster.ErrUnavailable) || took > timeout+harness.Slack) || !fails && err != nil && !cluster.IsMiss(err) {
							s.Errorf("%s returns %v after %v", name, err, took)
						}
					}
					for name, call := range limited {
						calls.Go(func() { expect(name, call, timeout > 0 && timeout < time.Second) })
					}
					for name, call := range waiting {
						calls.Go(func() { expect(name, call, false) })
					}
					calls.Wait()
				}
			})
		})
	}
}

func TestSimDeleteHeedsADeadlineThatIsAhead(t *testing.T) {
	besideAHungNode(t, 0, func(s *harness.Simulation, n *cluster.Node, keyOf func(string) string) func() {
		c, key := harness.Open(s.T, n, "pages", cluster.Options[int]{}), keyOf("pages")
		return func() {
			const limit = 300 * time.Millisecond
			ctx, cancel := context.WithTimeout(context.Background(), limit)
			defer cancel()
			begun := time.Now()
			if err := c.Delete(ctx, key); !errors.Is(err, cluster.ErrUnavailable) || time.Since(begun) > limit+harness.Slack {
				s.Errorf("Delete returns %v after %v", err, time.Since(begun))
			}
		}
	})
}

func TestSlowRequestUndoesNoLogout(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, data := harness.StartNodes(t, 2, nil), []byte("ada")
		var scs [2]*scsstore.Store
		var fiber [2]*fiberstore.Storage
		for i, n := range nodes {
			var errSCS, errFiber error
			scs[i], errSCS = scsstore.New(n, scsstore.Options{})
			fiber[i], errFiber = fiberstore.New(n, fiberstore.Options{})
			must(t, errSCS, errFiber)
		}
		save := func() error {
			must(t, scs[0].Commit("token", data, time.Now().Add(time.Hour)))
			return fiber[0].Set("token", data, time.Hour)
		}
		must(t, save())
		must(t, scs[1].Delete("token"), fiber[1].Delete("token"))
		time.Sleep(90 * time.Second)
		if err := save(); !errors.Is(err, cluster.ErrDeleted) {
			t.Errorf("Fiber's late save returns %v", err)
		}
		_, inSCS, errSCS := scs[1].Find("token")
		inFiber, errFiber := fiber[1].Get("token")
		must(t, errSCS, errFiber)
		if inSCS || inFiber != nil {
			t.Errorf("the user is logged in again: %t with scs, and %t with Fiber", inSCS, inFiber != nil)
		}
	})
}

// targets are those of a shared or a local cache.
type targets interface {
	ForKeys(...string) cluster.Target
	ForTags(...string) cluster.Target
	ForAll() cluster.Target
	InvalidateTags(context.Context, ...string) error
	GetOrLoad(context.Context, string, func(context.Context) (int, error)) (int, error)
}

func TestChangeRefusesTagsThatNameNothing(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		ctx := t.Context()
		load := func(context.Context, string) (int, error) { return 1, nil }
		tags := func(string) []string { return []string{"t"} }
		other, err := cluster.NewLoadingCache(n, "other", cluster.Options[int]{})
		must(t, err)
		for name, row := range map[string]struct {
			load             func(context.Context, string) (int, error)
			tags             func(string) []string
			loads, isRefused bool
		}{
			"loader":    {load: load, isRefused: true},
			"GetOrLoad": {loads: true, isRefused: true},
			"tagged":    {load: load, tags: tags},
			"writer":    {},
		} {
			shared, errShared := cluster.NewLoadingCache(n, "shared "+name, cluster.Options[int]{Load: row.load, KeyTags: row.tags})
			own, errOwn := local.New(n, "local "+name, local.Options[string, int]{Load: row.load, KeyTags: row.tags})
			must(t, errShared, errOwn)
			for _, c := range []targets{shared, own} {
				// Other programs may load a writer's local cache, with tags. A shared one also has the tags of Set.
				isRefused := row.isRefused || name == "writer" && c == targets(shared)
				if row.loads {
					must(t, errorOf(c.GetOrLoad(ctx, "k", func(context.Context) (int, error) { return 1, nil })))
				}
				commits := 0
				commit := func(context.Context) error {
					commits++
					return nil
				}
				err := n.Change(ctx, commit, c.ForTags("t"), c.ForKeys(), other.ForKeys("k"))
				if errors.Is(err, cluster.ErrCommitNotRun) != isRefused || (commits == 0) != isRefused {
					t.Errorf("%T, %s: a change of only tags returns %v after %d commits", c, name, err, commits)
				}
				must(t, n.Change(ctx, commit, c.ForTags("t"), c.ForKeys("k")), n.Change(ctx, commit, c.ForAll(), c.ForTags("t")))
				change, err := n.BeginChange(ctx, c.ForKeys("k"))
				must(t, err)
				must(t, change.Commit(ctx, commit, c.ForTags("t")))
				if err := c.InvalidateTags(ctx, "t"); (err != nil) != isRefused {
					t.Errorf("%T, %s: InvalidateTags returns %v", c, name, err)
				}
				must(t, c.InvalidateTags(ctx))
			}
		}
	})
}

func TestTagsOfSetAreInvalidatedInALoadingCache(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		ctx, load := t.Context(), func(context.Context, string) (int, error) { return 1, nil }
		for name, tags := range map[string]func(string, int) []string{"refused": nil, "accepted": func(string, int) []string { return nil }} {
			c := harness.Open(t, n, name, cluster.Options[int]{Load: load, Tags: tags})
			must(t, c.Set(ctx, "k", 2, cluster.Tags("t")))
			if err := c.InvalidateTags(ctx, "t"); (err != nil) != (tags == nil) || (c.Stats().FailedWrites > 0) != (tags == nil) {
				t.Errorf("%s: InvalidateTags returns %v, and %d writes have failed", name, err, c.Stats().FailedWrites)
			}
			if got, err := c.Get(ctx, "k"); got != 1 {
				t.Errorf("%s: Get returns %d, %v", name, got, err)
			}
		}
	})
}

func TestTagsOfSetNeedOptionsTagsBeforeAnyGetOrLoad(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		ctx, commit := t.Context(), func(context.Context) error { return nil }
		for name, tags := range map[string]func(string, int) []string{"refused": nil, "accepted": func(string, int) []string { return nil }} {
			c, err := cluster.NewLoadingCache(n, name, cluster.Options[int]{Tags: tags})
			must(t, err)
			for _, when := range []string{"before", "after"} {
				must(t, c.Set(ctx, "k", 2, cluster.Tags("t")))
				err := n.Change(ctx, commit, c.ForTags("t"))
				if tags != nil {
					must(t, err)
				} else if !errors.Is(err, cluster.ErrCommitNotRun) || !strings.Contains(err.Error(), "let Options.Tags return nil") {
					t.Errorf("%s the first load, Change returns %v", when, err)
				}
				got, err := c.GetOrLoad(ctx, "k", func(context.Context) (int, error) { return 1, nil })
				if isInvalidated := got == 1; err != nil || isInvalidated != (tags != nil) {
					t.Errorf("%s, %s the first load: got %d, %v", name, when, got, err)
				}
				must(t, errorOf(c.GetOrLoad(ctx, "other", func(context.Context) (int, error) { return 1, nil })))
			}
		}
	})
}

func TestAddBesideALoaderFails(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		c := harness.Open(t, n, "stock", cluster.Options[int]{Load: func(context.Context, string) (int, error) { return 100, nil }})
		wantError(t, errorOf(cluster.Add(t.Context(), c, "k", 1)), "Update")
		if got, err := c.Get(t.Context(), "k"); got != 100 || c.Stats().FailedWrites != 1 {
			t.Errorf("the stock is %d, %v, after %d failed writes", got, err, c.Stats().FailedWrites)
		}
	})
}

func TestFailedSetOfASessionIsAnError(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		sessions, err := session.New(n, session.Options{})
		must(t, err, n.Close())
		if err := sessions.Set(t.Context(), session.CachedSession{Token: "token"}); !errors.Is(err, cluster.ErrClosed) {
			t.Errorf("Set returns %v", err)
		}
	})
}

func TestFreshKeepsTheDefaultTTL(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		begun := time.Now()
		load := func(context.Context, string) (time.Duration, error) { return time.Since(begun), nil }
		c, err := cluster.NewLoadingCache(n, "prices", cluster.Options[time.Duration]{Load: load, Fresh: time.Minute})
		must(t, err)
		if item, err := c.Read(t.Context(), "k"); err != nil || item.Expires.IsZero() || time.Until(item.Expires) > time.Hour {
			t.Errorf("the value expires at %v: %v", item.Expires, err)
		}
	})
}
