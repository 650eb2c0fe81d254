//go:build long

package health_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/tests/tools/harness"
)

// callers is how many calls a story makes at once, each on a key of its own.
const callers = 20

func atOnce(call func(key string)) {
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() { call(fmt.Sprint("key", i)) })
	}
	all.Wait()
}

// Each story prepares a call that outlasts the member c, which hangs.
var storiesWithRetries = map[string]func(s *site, n *cluster.Node) func(ctx context.Context, key string) error{
	"Lock and Unlock": func(s *site, n *cluster.Node) func(context.Context, string) error {
		locks, err := lock.New(n, lock.Options{})
		s.must(err)
		return func(ctx context.Context, key string) error {
			k, err := locks.Lock(ctx, key)
			if err != nil {
				return err
			}
			return k.Unlock(ctx)
		}
	},
	"Update": func(s *site, n *cluster.Node) func(context.Context, string) error {
		c := harness.Patient(harness.Open(s.T, n, "counters", cluster.Options[int]{}), 20*time.Second)
		return func(ctx context.Context, key string) error {
			_, err := c.Update(ctx, key, func(old int, _ bool) (int, error) { return old + 1, nil })
			return err
		}
	},
	"Edit": func(s *site, n *cluster.Node) func(context.Context, string) error {
		c := harness.Patient(harness.Open(s.T, n, "counters", cluster.Options[int]{}), 20*time.Second)
		return func(ctx context.Context, key string) error {
			return c.Edit(ctx, key, func(*cluster.Entry[int]) (bool, error) { return false, nil })
		}
	},
	"EndSessions": func(s *site, n *cluster.Node) func(context.Context, string) error {
		store, err := scsstore.New(n, scsstore.Options{User: scsstore.UserFunc(func(map[string]any) string { return "" })})
		s.must(err)
		return store.EndSessions
	},
	"a page view that extends a session": func(s *site, n *cluster.Node) func(context.Context, string) error {
		store, err := scsstore.New(n, scsstore.Options{})
		s.must(err)
		atOnce(func(key string) { s.must(store.Commit(key, []byte("session"), time.Now().Add(time.Hour))) })
		return func(ctx context.Context, key string) error {
			if n.Where("scs", key).Owner != n.Name() { // the read would need c
				return nil
			}
			b, _, err := store.FindCtx(ctx, key)
			return errors.Join(err, store.CommitCtx(ctx, key, b, time.Now().Add(2*time.Hour)))
		}
	},
}

func TestFailureThatARetryMakesGoodDoesNotCount(t *testing.T) {
	for name, story := range storiesWithRetries {
		t.Run(name, func(t *testing.T) {
			incident(t, func(s *site) {
				s.start("a", "b", "c")
				s.BackedUp(1)
				a := s.nodes["a"].Node
				call := story(s, a)
				defer s.pause("c")()
				atOnce(func(key string) {
					if err := call(s.T.Context(), key); err != nil {
						s.Errorf("a call has failed: %v", err)
					}
				})
				time.Sleep(10 * time.Second)
				s.expect(health.Amber, "node_missing")
			})
		})
	}
}

func TestLockThatFailsCountsOnce(t *testing.T) {
	incident(t, func(s *site) {
		s.Change = func(c *cluster.Config) { c.Patience = time.Minute }
		s.start("a", "b", "c")
		s.BackedUp(1)
		s.expect(health.Green) // a paused member cannot take back its report that entries are moving
		a := s.nodes["a"].Node
		locks, err := lock.New(a, lock.Options{TTL: 5 * time.Second, Logger: s.log.Logger()})
		s.must(err)
		held, err := locks.Lock(s.T.Context(), "held")
		s.must(err)
		defer s.pause("b", "c")()
		atOnce(func(key string) { _, _ = locks.TryLock(s.T.Context(), key) }) // the locker counts the errors
		<-held.Context().Done()
		s.matches(s.expect(health.Red, "no_quorum").Evidence, `\d+ calls failed`)
		if got, stats := a.Stats().Caches["locks"].FailedWrites, locks.Stats(); got != callers+1 || stats.Failed != callers || stats.Lost != 1 {
			s.T.Errorf("%d calls count as failed, and the locker says %+v", got, stats)
		}
	})
}
