//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/session"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

// withClient runs f with a client, which comes first, and two members.
func withClient(t *testing.T, f func(t *harness.Bubble, nodes []*cluster.Node)) {
	harness.Virtual(t, func(t *harness.Bubble) {
		members := harness.StartNodes(t, 2, harness.WithSecret(harness.TestSecret))
		client := harness.StartNode(t, "client", members[:1], func(c *cluster.Config) { c.Client, c.Secret = true, harness.TestSecret })
		f(t, append([]*cluster.Node{client}, members...))
	})
}

func TestSimClientChangesValues(t *testing.T) {
	withClient(t, func(t *harness.Bubble, nodes []*cluster.Node) {
		ctx := t.Context()
		caches := harness.AllPatient(harness.OpenEach(t, nodes, "n", cluster.Options[int64]{}), 8*time.Second)
		c := caches[0]
		var updating sync.WaitGroup
		for i := range 30 {
			updating.Go(func() {
				if _, err := caches[i%3].Update(ctx, "updated", func(old int64, _ bool) (int64, error) { return old + 1, nil }); err != nil {
					t.Error(err)
				}
			})
		}
		updating.Wait()
		_, added := cluster.Add(ctx, c, "added", 7)
		edited := c.Edit(ctx, "edited", func(e *cluster.Entry[int64]) (bool, error) {
			e.Value, e.Found = 3, true
			return true, nil
		})
		if err := errors.Join(added, edited, c.Set(ctx, "tagged", 1, cluster.Tags("t")), c.Touch(ctx, "added", time.Hour)); err != nil {
			t.Fatal(err)
		}
		keys := []string{"added", "edited", "tagged", "updated"}
		for _, c := range caches {
			if got, err := c.GetMany(ctx, keys); fmt.Sprint(got) != "map[added:7 edited:3 tagged:1 updated:30]" {
				t.Errorf("got %v, %v", got, err)
			}
		}
		listed, _, err := c.KeysPage(ctx, 0, 0)
		if slices.Sort(listed); !slices.Equal(listed, keys) {
			t.Errorf("keys: %v, %v", listed, err)
		}
		if found, err := c.Remove(ctx, "added"); !found || errors.Join(err, c.InvalidateTags(ctx, "t"), nodes[0].Delete(ctx, "n", "edited")) != nil {
			t.Errorf("Remove: %v, %v", found, err)
		}
		for _, c := range caches { // the members had near copies
			if got, err := c.GetMany(ctx, keys); fmt.Sprint(got) != "map[updated:30]" {
				t.Errorf("after the removals: %v, %v", got, err)
			}
		}
		if s := nodes[0].Stats(); !s.Client || s.Caches["n"].Entries != 0 || s.SlotsOwned != 0 || nodes[1].Stats().Clients != 1 {
			t.Errorf("the client's stats: %+v", s)
		}
	})
}

// A client keeps its turn while its loader runs. If it hangs, a member's loader runs a second later.
func TestSimClientLoads(t *testing.T) {
	withClient(t, func(t *harness.Bubble, nodes []*cluster.Node) {
		var loads atomic.Int32
		caches := harness.OpenLoading(t, nodes, cluster.Options[string]{Load: func(context.Context, string) (string, error) {
			run := loads.Add(1)
			time.Sleep(3 * time.Second)
			return fmt.Sprint("run ", run), nil
		}})
		for _, c := range []struct {
			want  string
			hangs bool
		}{{"run 1", false}, {"run 3", true}} {
			var loading sync.WaitGroup
			loading.Go(func() { _, _ = caches[0].Get(t.Context(), c.want) })
			if time.Sleep(100 * time.Millisecond); c.hangs {
				t.Procs["client"].Freeze()
				defer t.Procs["client"].Thaw()
			}
			begin := time.Now()
			if got, err := caches[1].Get(t.Context(), c.want); got != c.want || time.Since(begin) > 4200*time.Millisecond {
				t.Errorf("got %q, %v after %v; want %q", got, err, time.Since(begin), c.want)
			}
			loading.Wait()
		}
	})
}

// A client's waits wake at once, also after the key's owner has left.
func TestSimClientWaits(t *testing.T) {
	withClient(t, func(t *harness.Bubble, nodes []*cluster.Node) {
		ctx, caches := t.Context(), harness.OpenAll(t, nodes, "c")
		key := harness.OwnedKey(nodes[1], "c", true)
		changes := make(chan string)
		go func() { // ends with the test
			for item := range caches[0].Watch(ctx, key) {
				select {
				case changes <- string(item.Value):
				case <-ctx.Done():
				}
			}
		}()
		<-changes
		for _, value := range []string{"first", "", "after the leave"} {
			if len(value) > 5 {
				if err := nodes[1].Leave(ctx); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(5 * time.Second)
			var err error
			if value == "" {
				err = caches[0].Clear(ctx)
			} else {
				err = caches[2].Set(ctx, key, []byte(value))
			}
			begin := time.Now()
			if got := <-changes; got != value || err != nil || time.Since(begin) > 10*time.Millisecond {
				t.Errorf("got %q after %v, want %q: %v", got, time.Since(begin), value, err)
			}
		}
	})
}

// A client's lock is renewed while it runs, and goes to a member when it has crashed.
func TestSimClientLocks(t *testing.T) {
	withClient(t, func(t *harness.Bubble, nodes []*cluster.Node) {
		job, _ := lock.New(nodes[0], lock.Options{})
		replica, _ := lock.New(nodes[1], lock.Options{})
		held, err := job.Lock(t.Context(), "report")
		if err != nil {
			t.Fatal(err)
		}
		waiting, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if _, err := replica.Lock(waiting, "report"); err == nil || held.Context().Err() != nil {
			t.Fatalf("the member: %v; the client: %v", err, held.Context().Err())
		}
		t.Procs["client"].Kill()
		next, err := replica.Lock(t.Context(), "report")
		if err != nil || next.Token() <= held.Token() || held.Context().Err() == nil {
			t.Fatalf("the member: %v; the client: %v", err, held.Context().Err())
		}
		if err := next.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestSimClientReadsAtTheBackup(t *testing.T) {
	withClient(t, func(t *harness.Bubble, nodes []*cluster.Node) {
		c, key := harness.OpenBytes(t, nodes[0], "c"), harness.OwnedKey(nodes[1], "c", true)
		if err := c.Set(t.Context(), key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second) // the backup gets its lease
		t.Procs[nodes[1].Name()].Freeze()
		defer t.Procs[nodes[1].Name()].Thaw()
		begin := time.Now()
		if v, err := c.Get(t.Context(), key); string(v) != "v" || time.Since(begin) > 50*time.Millisecond {
			t.Errorf("got %q, %v after %v", v, err, time.Since(begin))
		}
	})
}

func TestSimClientEndsSessions(t *testing.T) {
	withClient(t, func(t *harness.Bubble, nodes []*cluster.Node) {
		ctx := t.Context()
		worker, _ := session.New(nodes[0], session.Options{})
		shop, _ := session.New(nodes[1], session.Options{})
		login := session.CachedSession{Token: "a", Expires: time.Now().Add(time.Hour), User: &session.CachedSessionUser{ID: session.NumberID(7)}}
		if err := shop.Store(ctx, login); err != nil {
			t.Fatal(err)
		}
		if list, err := worker.Sessions(ctx, "7", ""); len(list) != 1 || errors.Join(err, worker.EndSessions(ctx, "7")) != nil {
			t.Fatalf("%d sessions, %v", len(list), err)
		}
		_ = shop.Store(ctx, login) // a slow request
		if _, _, err := shop.Lookup(ctx, "a"); err == nil {
			t.Error("the session is back")
		}
	})
}

// The members have never opened the cache, and keep its reserve all the same.
func TestSimClientsReserveHolds(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		member := harness.StartNodes(t, 1, func(c *cluster.Config) { c.Memory, c.MaxValue = 2<<20, 8<<10 })
		client := harness.StartNode(t, "client", member, func(c *cluster.Config) { c.Client = true })
		kept := harness.OpenEach(t, []*cluster.Node{client}, "kept", cluster.Options[[]byte]{Reserve: 0.5})[0]
		keys := harness.FillCache(t, kept, 20)
		time.Sleep(time.Second)
		other := harness.OpenBytes(t, member[0], "other")
		for i := range 3000 {
			if err := other.Set(t.Context(), fmt.Sprint(i), make([]byte, 4<<10)); err != nil {
				t.Fatal(err)
			}
		}
		harness.CheckAll(t, kept, keys)
		if err := kept.Set(t.Context(), "large", make([]byte, 9<<10)); !errors.Is(err, cluster.ErrTooLarge) {
			t.Errorf("a value over the member's limit: %v", err)
		}
	})
}

func TestSimClientChangesItsSecret(t *testing.T) {
	withClient(t, func(t *harness.Bubble, nodes []*cluster.Node) {
		next := testsecret.New()
		for _, old := range [][]string{{harness.TestSecret}, nil} {
			for _, n := range nodes {
				if err := n.SetSecrets(next, old...); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
		}
		c := harness.OpenBytes(t, nodes[0], "c")
		harness.CheckAll(t, c, harness.FillCache(t, c, 10))
		// It needs the new secret to ask its seed too.
		seed := nodes[1].GossipAddr()
		if err := errors.Join(nodes[1].Close(), nodes[2].Close()); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, "the client has lost the members", func() bool { return nodes[0].Ready() != nil })
		harness.StartNode(t, "new", nil, func(c *cluster.Config) { c.Bind, c.Secret = seed, next })
		harness.Eventually(t, "it has found the new one", func() bool { return nodes[0].Ready() == nil })
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := nodes[0].Leave(ended); err != nil {
			t.Errorf("Leave: %v", err)
		}
		harness.Eventually(t, "it is closed", func() bool { return errors.Is(c.Clear(t.Context()), cluster.ErrClosed) })
	})
}
