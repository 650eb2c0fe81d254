package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster/internal/roster"
)

// Nodes join and leave, two of them at once, while calls go on. No entry is lost and no call
// fails.
func TestJoinAndLeaveLoseNothing(t *testing.T) { virtual(t, testJoinAndLeaveLoseNothing) }

func testJoinAndLeaveLoseNothing(t *bubble) {
	nodes := startNodes(t, 3, nil)
	caches := openAll(t, nodes, "c")
	keys := fillCache(t, caches[0], count(10000))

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
	late := []*Node{beginNode(t, "n4", nodes, nil), beginNode(t, "n5", nodes, nil)}
	waitActive(t, late...)
	all := append(append([]*Node(nil), nodes...), late...)
	waitAgreed(t, all...)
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
	waitAgreed(t, nodes[:2]...)
	stop()
	wg.Wait()
	checkAll(t, caches[0], keys)
	checkAll(t, caches[1], keys)
	t.Logf("%d entries, %d calls meanwhile", len(keys), calls.Load())
}

// Two nodes that start alone and meet later lose no entry. Entries that were deleted on one do
// not come back from the other.
func TestSoloStartsMeet(t *testing.T) { virtual(t, testSoloStartsMeet) }

func testSoloStartsMeet(t *bubble) {
	ctx := context.Background()
	const addr = "127.0.0.1:7001"
	a := startNode(t, "a", nil, func(c *Config) { c.Join = []string{addr}; c.JoinWait = 10 * time.Millisecond })
	ca := openBytes(t, a, "c")
	b := startNode(t, "b", nil, func(c *Config) { c.Bind = addr })
	cb := openBytes(t, b, "c")
	for i := range 200 {
		for name, c := range map[string]*Cache[[]byte]{"a": ca, "b": cb} {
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
	waitAgreed(t, a, b)
	for i := range 200 {
		for _, name := range []string{"a", "b"} {
			key := fmt.Sprint(name, i)
			for who, c := range map[string]*Cache[[]byte]{"a": ca, "b": cb} {
				v, err := c.Get(ctx, key)
				switch {
				case i%2 == 0 && !errors.Is(err, ErrNotFound):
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
func TestStartTogether(t *testing.T) { virtual(t, testStartTogether) }

func testStartTogether(t *bubble) {
	var binds []string
	for i := range 5 {
		binds = append(binds, fmt.Sprint("127.0.0.1:", 7001+i))
	}
	nodes := make([]*Node, len(binds))
	var starting sync.WaitGroup
	for i, bind := range binds {
		starting.Go(func() {
			nodes[i] = startNode(t, fmt.Sprint("n", i), nil, func(c *Config) {
				c.Bind, c.Join, c.JoinWait = bind, binds, DefaultJoinWait
			})
		})
	}
	starting.Wait()
	waitAgreed(t, nodes...)
}

// Every node is restarted in turn under its name, and nothing is lost.
func TestRollingRestart(t *testing.T) { virtual(t, testRollingRestart) }

func testRollingRestart(t *bubble) {
	nodes := startNodes(t, 3, nil)
	keys := fillCache(t, openBytes(t, nodes[0], "c"), count(5000))
	for i := range nodes {
		name := nodes[i].Name()
		if err := nodes[i].Leave(context.Background()); err != nil {
			t.Fatal(err)
		}
		var others []*Node
		for j, n := range nodes {
			if j != i {
				others = append(others, n)
			}
		}
		nodes[i] = startNode(t, name, others, nil)
		waitAgreed(t, nodes...)
		checkAll(t, openBytes(t, nodes[i], "c"), keys)
	}
}

func TestNameOfALivingNodeIsRefused(t *testing.T) { virtual(t, testNameOfALivingNodeIsRefused) }

func testNameOfALivingNodeIsRefused(t *bubble) {
	nodes := startNodes(t, 2, nil)
	twin := beginNode(t, nodes[0].Name(), nodes, nil)
	eventually(t, "the twin says why it does not join", func() bool { return errors.Is(twin.Ready(), ErrName) })
	if err := twin.Ready(); !strings.Contains(err.Error(), nodes[0].PeerAddr()) {
		t.Errorf("the error does not say where the other is: %v", err)
	}
	waitAgreed(t, nodes...)
	if err := nodes[0].Leave(context.Background()); err != nil {
		t.Fatal(err)
	}
	waitActive(t, twin)
	waitAgreed(t, twin, nodes[1])
}

func TestLeaveAlone(t *testing.T) { virtual(t, testLeaveAlone) }

func testLeaveAlone(t *bubble) {
	n := startNode(t, "solo", nil, nil)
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

func TestAllLeaveTogether(t *testing.T) { virtual(t, testAllLeaveTogether) }

func testAllLeaveTogether(t *bubble) {
	nodes := startNodes(t, 3, nil)
	fillCache(t, openBytes(t, nodes[0], "c"), 100)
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

// A node that leaves at the moment when it would turn active loses no entry: either it does not
// turn active, or it hands its slots over.
func TestLeaveWhileTurningActive(t *testing.T) { virtual(t, testLeaveWhileTurningActive) }

func testLeaveWhileTurningActive(t *bubble) {
	a := startNode(t, "a", nil, nil)
	c := openBytes(t, a, "c")
	keys := fillCache(t, c, 500)
	for i := range 20 {
		b := beginNode(t, fmt.Sprint("b", i), []*Node{a}, nil)
		if i%2 == 0 {
			eventually(t, "b is about to turn active", func() bool { return b.peers.Get(a.id) != nil })
		}
		if err := b.Leave(context.Background()); err != nil {
			t.Error(err)
		}
	}
	waitAgreed(t, a)
	checkAll(t, c, keys)
	b := beginNode(t, "late", []*Node{a}, nil)
	if b.members.QuitJoining() {
		b.members.Advance(roster.Active)
		if s := b.members.Self().State; s != roster.Left {
			t.Errorf("a node that has quit joining is in state %d", s)
		}
	}
}
