//go:build long

package membership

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

// Nodes join and leave, two of them at once, while calls go on. No entry is lost and no call
// fails.
func TestJoinAndLeaveLoseNothing(t *testing.T) { harness.Virtual(t, testJoinAndLeaveLoseNothing) }

func testJoinAndLeaveLoseNothing(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 3, nil)
	caches := harness.OpenAll(t, nodes, "c")
	keys := harness.FillCache(t, caches[0], harness.Count(10000))

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var wg sync.WaitGroup
	var calls atomic.Int64
	for w := range 8 {
		wg.Go(func() {
			c := caches[w%2] // these two stay
			for i := w; ctx.Err() == nil; i += 7 {
				k := keys[i%len(keys)]
				if v, err := c.Get(context.Background(), k); err != nil || string(v) != k {
					t.Errorf("Get of %s while nodes come and go: %q, %v", k, v, err)
					return
				}
				mine := fmt.Sprintf("own%d/%d", w, i%50)
				if err := c.Set(context.Background(), mine, []byte(mine)); err != nil {
					t.Errorf("Set while nodes come and go: %v", err)
					return
				}
				if v, err := c.Get(context.Background(), mine); err != nil || string(v) != mine {
					t.Errorf("Get after Set while nodes come and go: %q, %v", v, err)
					return
				}
				calls.Add(1)
			}
		})
	}
	late := []*cluster.Node{harness.BeginNode(t, "n4", nodes, nil), harness.BeginNode(t, "n5", nodes, nil)}
	harness.WaitActive(t, late...)
	all := append(append([]*cluster.Node(nil), nodes...), late...)
	harness.WaitAgreed(t, all...)
	for _, n := range late {
		if n.Stats().SlotsActive == 0 {
			t.Errorf("%s serves nothing", n.Name())
		}
	}
	if err := nodes[2].Leave(context.Background()); err != nil {
		t.Error(err)
	}
	var leaving sync.WaitGroup
	for _, n := range late {
		leaving.Go(func() {
			if err := n.Leave(context.Background()); err != nil {
				t.Error(err)
			}
		})
	}
	leaving.Wait()
	harness.WaitAgreed(t, nodes[:2]...)
	stop()
	wg.Wait()
	harness.CheckAll(t, caches[0], keys)
	harness.CheckAll(t, caches[1], keys)
	t.Logf("%d entries, %d calls meanwhile", len(keys), calls.Load())
}

// Two nodes that start alone and meet later lose no entry. Entries that were deleted on one do
// not come back from the other.
func TestSoloStartsMeet(t *testing.T) { harness.Virtual(t, testSoloStartsMeet) }

func testSoloStartsMeet(t *harness.Bubble) {
	ctx := context.Background()
	const addr = "127.0.0.1:7001"
	a := harness.StartNode(t, "a", nil, func(c *cluster.Config) { c.Join = []string{addr}; c.JoinWait = 10 * time.Millisecond })
	ca := harness.OpenBytes(t, a, "c")
	b := harness.StartNode(t, "b", nil, func(c *cluster.Config) { c.Bind = addr })
	cb := harness.OpenBytes(t, b, "c")
	for i := range 200 {
		for name, c := range map[string]*cluster.Cache[[]byte]{"a": ca, "b": cb} {
			key := fmt.Sprint(name, i)
			if err := c.Set(ctx, key, []byte(key)); err != nil {
				t.Fatal(err)
			}
			if i%2 == 0 {
				if err := c.Delete(ctx, key); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	harness.WaitAgreed(t, a, b)
	for i := range 200 {
		for _, name := range []string{"a", "b"} {
			key := fmt.Sprint(name, i)
			for who, c := range map[string]*cluster.Cache[[]byte]{"a": ca, "b": cb} {
				v, err := c.Get(ctx, key)
				switch {
				case i%2 == 0 && !errors.Is(err, cluster.ErrNotFound):
					t.Fatalf("%s: deleted %s is back: %q, %v", who, key, v, err)
				case i%2 == 1 && string(v) != key:
					t.Fatalf("%s: %s is lost: %q, %v", who, key, v, err)
				}
			}
		}
	}
}

// All nodes of a cluster that start at the same moment with the same list
// become one.
func TestStartTogether(t *testing.T) { harness.Virtual(t, testStartTogether) }

func testStartTogether(t *harness.Bubble) {
	var binds []string
	for i := range 5 {
		binds = append(binds, fmt.Sprint("127.0.0.1:", 7001+i))
	}
	nodes := make([]*cluster.Node, len(binds))
	var starting sync.WaitGroup
	for i, bind := range binds {
		starting.Go(func() {
			nodes[i] = harness.StartNode(t, fmt.Sprint("n", i), nil, func(c *cluster.Config) {
				c.Bind, c.Join, c.JoinWait = bind, binds, cluster.DefaultJoinWait
			})
		})
	}
	starting.Wait()
	harness.WaitAgreed(t, nodes...)
}

// Every node is restarted in turn under its name, and nothing is lost.
func TestRollingRestart(t *testing.T) { harness.Virtual(t, testRollingRestart) }

func testRollingRestart(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 3, nil)
	keys := harness.FillCache(t, harness.OpenBytes(t, nodes[0], "c"), harness.Count(5000))
	for i := range nodes {
		name := nodes[i].Name()
		if err := nodes[i].Leave(context.Background()); err != nil {
			t.Fatal(err)
		}
		var others []*cluster.Node
		for j, n := range nodes {
			if j != i {
				others = append(others, n)
			}
		}
		nodes[i] = harness.StartNode(t, name, others, nil)
		harness.WaitAgreed(t, nodes...)
		harness.CheckAll(t, harness.OpenBytes(t, nodes[i], "c"), keys)
	}
}

func TestNameOfALivingNodeIsRefused(t *testing.T) { harness.Virtual(t, testNameOfALivingNodeIsRefused) }

func testNameOfALivingNodeIsRefused(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, nil)
	twin := harness.BeginNode(t, nodes[0].Name(), nodes, nil)
	harness.Eventually(t, "the twin says why it does not join", func() bool { return errors.Is(twin.Ready(), cluster.ErrName) })
	if err := twin.Ready(); !strings.Contains(err.Error(), nodes[0].PeerAddr()) {
		t.Errorf("the error does not say where the other is: %v", err)
	}
	harness.WaitAgreed(t, nodes...)
	if err := nodes[0].Leave(context.Background()); err != nil {
		t.Fatal(err)
	}
	harness.WaitActive(t, twin)
	harness.WaitAgreed(t, twin, nodes[1])
}

func TestLeaveAlone(t *testing.T) { harness.Virtual(t, testLeaveAlone) }

func testLeaveAlone(t *harness.Bubble) {
	n := harness.StartNode(t, "solo", nil, nil)
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			if err := n.Leave(context.Background()); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if err := n.Close(); err != nil {
		t.Error(err)
	}
}

func TestAllLeaveTogether(t *testing.T) { harness.Virtual(t, testAllLeaveTogether) }

func testAllLeaveTogether(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 3, nil)
	harness.FillCache(t, harness.OpenBytes(t, nodes[0], "c"), 100)
	var wg sync.WaitGroup
	for _, n := range nodes {
		wg.Go(func() {
			if err := n.Leave(context.Background()); err != nil {
				t.Errorf("%s: %v", n.Name(), err)
			}
		})
	}
	wg.Wait()
}
