package calls

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// gate lets a loader run only once it is opened, and tells when one has begun.
type gate struct {
	begun chan struct{}
	open  chan struct{}
	runs  atomic.Int64
}

func newGate() *gate { return &gate{begun: make(chan struct{}, 1000), open: make(chan struct{})} }

func (g *gate) pass(ctx context.Context) error {
	g.runs.Add(1)
	g.begun <- struct{}{}
	select {
	case <-g.open:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// However many callers on however many nodes ask for a key that nobody has, it
// is loaded once.
func TestLoadOncePerCluster(t *testing.T) { harness.Virtual(t, testLoadOncePerCluster) }

func testLoadOncePerCluster(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 7, nil)
	g := newGate()
	caches := harness.OpenLoading(t, nodes, cluster.Options[string]{Load: func(ctx context.Context, key string) (string, error) {
		return "value of " + key, g.pass(ctx)
	}})
	const callers = 100
	var asked, wg sync.WaitGroup
	errs := make(chan error, len(caches)*callers)
	for _, c := range caches {
		for range callers {
			asked.Add(1)
			wg.Go(func() {
				asked.Done()
				v, err := c.Get(context.Background(), "cold")
				if err == nil && v != "value of cold" {
					err = fmt.Errorf("got %q", v)
				}
				errs <- err
			})
		}
	}
	asked.Wait()
	<-g.begun
	close(g.open)
	wg.Wait()
	close(errs)
	for err := range errs {
		if err != nil {
			t.Error(err)
		}
	}
	if n := g.runs.Load(); n != 1 {
		t.Errorf("the loader ran %d times", n)
	}
}

func TestLoadFailures(t *testing.T) { harness.Virtual(t, testLoadFailures) }

func testLoadFailures(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 3, nil)
	broken := errors.New("the database is down")
	var runs atomic.Int64
	caches := harness.OpenLoading(t, nodes, cluster.Options[string]{Load: func(_ context.Context, key string) (string, error) {
		runs.Add(1)
		switch {
		case strings.HasPrefix(key, "panic"):
			panic("boom")
		case strings.HasPrefix(key, "none"):
			return "", cluster.ErrNotFound
		}
		return "", broken
	}})
	for _, c := range []struct {
		key  string
		want string
	}{
		{"panic", "Load panicked with a string"},
		{"none", "not found"},
		{"broken", "the database is down"},
	} {
		for i := range 12 { // some keys are here, some elsewhere
			key := fmt.Sprint(c.key, i)
			var wg sync.WaitGroup
			for _, cache := range caches {
				for range 4 {
					wg.Go(func() {
						_, err := cache.Get(context.Background(), key)
						if err == nil || !strings.Contains(err.Error(), c.want) {
							t.Errorf("%s: error %v, not %q", key, err, c.want)
						}
						if c.key == "none" && !errors.Is(err, cluster.ErrNotFound) {
							t.Errorf("%s: %v is not ErrNotFound", key, err)
						}
					})
				}
			}
			wg.Wait()
		}
	}
	before := runs.Load()
	if _, err := caches[0].Get(context.Background(), "none0"); !errors.Is(err, cluster.ErrNotFound) || runs.Load() != before+1 {
		t.Errorf("without NegativeTTL nothing is remembered: %v, %d runs", err, runs.Load()-before)
	}
}

// A key for which the loader finds nothing can be written with the version of that read.
func TestUpdateOfWhatIsNotLoaded(t *testing.T) { harness.Virtual(t, testUpdateOfWhatIsNotLoaded) }

func testUpdateOfWhatIsNotLoaded(t *harness.Bubble) {
	for _, recall := range []time.Duration{0, time.Minute} {
		var runs atomic.Int64
		caches := harness.OpenLoading(t, harness.StartNodes(t, 2, nil), cluster.Options[string]{NegativeTTL: recall, Load: func(context.Context, string) (string, error) {
			runs.Add(1)
			return "", cluster.ErrNotFound
		}})
		for i := range 6 { // some keys are here, some elsewhere
			_, err := caches[0].Update(context.Background(), fmt.Sprint("k", i), func(_ string, found bool) (string, error) {
				if found || runs.Load() > 6 {
					return "", errors.New("the loader has found something, or runs again and again")
				}
				return "v", nil
			})
			if err != nil {
				t.Error(err)
			}
		}
		if s := caches[0].Stats(); s.Misses != 6 {
			t.Errorf("%d misses were counted, want 6", s.Misses)
		}
	}
}

func TestNegativeTTL(t *testing.T) { harness.Virtual(t, testNegativeTTL) }

func testNegativeTTL(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, nil)
	var runs atomic.Int64
	caches := harness.OpenLoading(t, nodes, cluster.Options[string]{
		NegativeTTL: time.Minute,
		Load: func(context.Context, string) (string, error) {
			runs.Add(1)
			return "", cluster.ErrNotFound
		},
	})
	for _, c := range caches {
		for range 5 {
			if _, err := c.Get(context.Background(), "k"); !errors.Is(err, cluster.ErrNotFound) {
				t.Fatal(err)
			}
		}
	}
	if n := runs.Load(); n != 1 {
		t.Errorf("the loader ran %d times", n)
	}
	if err := caches[1].Set(context.Background(), "k", "now there"); err != nil {
		t.Fatal(err)
	}
	for _, c := range caches {
		if v, err := c.Get(context.Background(), "k"); v != "now there" {
			t.Errorf("after Set: %q, %v", v, err)
		}
	}
}

// A caller that gives up does not end the load for the others.
func TestLoadOutlivesItsFirstCaller(t *testing.T) { harness.Virtual(t, testLoadOutlivesItsFirstCaller) }

func testLoadOutlivesItsFirstCaller(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 3, nil)
	g := newGate()
	caches := harness.OpenLoading(t, nodes, cluster.Options[string]{Load: func(ctx context.Context, _ string) (string, error) {
		return "v", g.pass(ctx)
	}})
	ctx, cancel := context.WithCancel(context.Background())
	first := make(chan error)
	go func() {
		_, err := caches[0].Get(ctx, "k")
		first <- err
	}()
	<-g.begun
	var wg sync.WaitGroup
	for _, c := range caches {
		wg.Go(func() {
			if v, err := c.Get(context.Background(), "k"); v != "v" {
				t.Errorf("%q, %v", v, err)
			}
		})
	}
	cancel()
	if err := <-first; !errors.Is(err, context.Canceled) || !errors.Is(err, cluster.ErrUnavailable) {
		t.Errorf("the caller that gave up got %v", err)
	}
	close(g.open)
	wg.Wait()
	if n := g.runs.Load(); n != 1 {
		t.Errorf("the loader ran %d times", n)
	}
}

// A loader's value is not kept if the key was deleted, its tag invalidated or the cache cleared
// after the load began. A caller that comes later does not get it either.
func TestLoadDoesNotOutliveADelete(t *testing.T) { harness.Virtual(t, testLoadDoesNotOutliveADelete) }

func testLoadDoesNotOutliveADelete(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 3, nil)
	for _, end := range []string{"delete", "tag", "clear"} {
		for i := range 6 {
			g := newGate()
			var source atomic.Value
			source.Store("old")
			load := func(ctx context.Context, _ string) (string, error) {
				v := source.Load().(string)
				return v, g.pass(ctx)
			}
			caches := harness.OpenLoading(t, nodes, cluster.Options[string]{Load: load, Tags: func(string, string) []string { return []string{"user"} }})
			key := fmt.Sprint(end, i)
			done := make(chan struct{})
			go func() {
				defer close(done)
				_, _ = caches[0].Get(ctx, key) // "old" is right for a call that began before
			}()
			<-g.begun
			source.Store("new")
			var err error
			switch end {
			case "delete":
				err = caches[1].Delete(ctx, key)
			case "tag":
				err = caches[1].InvalidateTags(ctx, "user")
			default:
				err = caches[1].Clear(ctx)
			}
			if err != nil {
				t.Fatal(err)
			}
			var late sync.WaitGroup
			for _, c := range caches {
				late.Go(func() {
					if v, err := c.Get(ctx, key); v != "new" {
						t.Errorf("%s: a call that began after the %s gets %q, %v", key, end, v, err)
					}
				})
			}
			time.Sleep(time.Millisecond)
			close(g.open)
			<-done
			late.Wait()
			for _, c := range caches {
				if v, err := c.Get(ctx, key); v != "new" {
					t.Errorf("%s: after the %s a node has %q, %v", key, end, v, err)
				}
			}
		}
	}
}

// The owner of a key needs no loader.
func TestLoadWithoutALoaderAtTheOwner(t *testing.T) {
	harness.Virtual(t, testLoadWithoutALoaderAtTheOwner)
}

func testLoadWithoutALoaderAtTheOwner(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, nil)
	harness.BackupsRead(t, nodes...)
	var runs atomic.Int64
	here := harness.OpenLoading(t, nodes[:1], cluster.Options[string]{Load: func(context.Context, string) (string, error) {
		runs.Add(1)
		return "v", nil
	}})[0]
	key := harness.Elsewhere(nodes[0], "loaded")
	for i, from := range []string{"loaded", "backup"} { // only the owner can have given it to its backup
		if item, err := here.Read(context.Background(), key); item.Value != "v" || !strings.HasPrefix(item.Source.String(), from) {
			t.Errorf("read %d: %+v, %v", i+1, item, err)
		}
	}
	if n := runs.Load(); n != 1 {
		t.Errorf("the loader ran %d times", n)
	}
}

// GetOrLoad has a loader for one call.
func TestGetOrLoad(t *testing.T) { harness.Virtual(t, testGetOrLoad) }

func testGetOrLoad(t *harness.Bubble) {
	ctx := context.Background()
	caches := harness.OpenAll(t, harness.StartNodes(t, 3, nil), "c")
	for i := range 9 {
		key := fmt.Sprint("k", i)
		for j, c := range caches {
			v, err := c.GetOrLoad(ctx, key, func(context.Context) ([]byte, error) { return fmt.Append(nil, key, " ", j), nil })
			if string(v) != key+" 0" {
				t.Errorf("%s: %q, %v", key, v, err)
			}
		}
	}
}

// If the owner of a key closes or leaves while another node loads it, the callers get the value.
func TestLoadOutlivesItsOwner(t *testing.T) { harness.Virtual(t, testLoadOutlivesItsOwner) }

func testLoadOutlivesItsOwner(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 3, nil)
	for i, end := range []func(*cluster.Node) error{(*cluster.Node).Close, func(n *cluster.Node) error { return n.Leave(context.Background()) }} {
		owner, caller := nodes[i+1], nodes[0]
		g := newGate()
		caches := harness.OpenLoading(t, []*cluster.Node{owner, caller}, cluster.Options[string]{Load: func(ctx context.Context, _ string) (string, error) {
			return "v", g.pass(ctx)
		}})
		key := ""
		for k := 0; key == "" || caller.Where("loaded", key).Owner != owner.Name(); k++ {
			key = fmt.Sprint("k", k)
		}
		got := make(chan string)
		go func() {
			v, err := caches[1].Get(context.Background(), key)
			got <- fmt.Sprint(v, err)
		}()
		<-g.begun
		if err := end(owner); err != nil {
			t.Error(err)
		}
		close(g.open)
		if v := <-got; v != "v<nil>" {
			t.Errorf("%d: got %s", i, v)
		}
	}
}
