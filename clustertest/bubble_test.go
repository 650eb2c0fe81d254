package clustertest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

func open(t *testing.T, n *cluster.Node, o cluster.Options[string]) *cluster.Cache[string] {
	t.Helper()
	c, err := cluster.NewCache(n, "c", o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestExamplePause(test *testing.T) {
	t = test
	ExamplePause()
}

func wantMembers(t *testing.T, want int, nodes ...*cluster.Node) {
	t.Helper()
	for _, n := range nodes {
		if got := n.Stats().Members; got != want {
			t.Errorf("%s has %d members, want %d", n.Name(), got, want)
		}
	}
}

func TestPausedNodeIsDroppedAndComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := clustertest.Start(t, 3, func(c *cluster.Config) { c.RequestTimeout = time.Second })
		c, late := open(t, nodes[0], cluster.Options[string]{}), open(t, nodes[2], cluster.Options[string]{})
		key := "k"
		for nodes[0].Where("c", key).Owner != "n3" {
			key += "k"
		}
		if err := c.Set(t.Context(), key, "old"); err != nil {
			t.Fatal(err)
		}
		clustertest.Pause(t, nodes[2])
		clustertest.Pause(t, nodes[2])
		if err := c.Set(t.Context(), key, "lost"); !errors.Is(err, cluster.ErrUnavailable) {
			t.Errorf("a write to the paused owner: %v", err)
		}
		time.Sleep(30 * time.Second)
		wantMembers(t, 2, nodes[:2]...)
		wantMembers(t, 3, nodes[2]) // it notices nothing
		if err := c.Set(t.Context(), key, "new"); err != nil {
			t.Fatal(err)
		}

		clustertest.Resume(t, nodes[2])
		clustertest.Resume(t, nodes[2])
		if v, _ := late.Get(t.Context(), key); v == "old" {
			t.Error("the resumed node serves the old value")
		}
		time.Sleep(10 * time.Second)
		wantMembers(t, 3, nodes...)
		if v, err := late.Get(t.Context(), key); v != "new" {
			t.Errorf("the resumed node reads %q, %v", v, err)
		}
	})
}

func TestDeployInABubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := clustertest.Start(t, 1)[0]
		if err := open(t, old, cluster.Options[string]{}).Set(t.Context(), "k", "v"); err != nil {
			t.Fatal(err)
		}
		next := clustertest.Start(t, 1, func(c *cluster.Config) { c.Name, c.Join = "next", []string{old.GossipAddr()} })[0]
		if err := old.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		client := clustertest.Start(t, 1, func(c *cluster.Config) { c.Client, c.Join = true, []string{next.GossipAddr()} })[0]
		if v, err := open(t, client, cluster.Options[string]{}).Get(t.Context(), "k"); v != "v" {
			t.Errorf("got %q, %v", v, err)
		}
	})
}

// failing notes why a test would have ended.
type failing struct {
	testing.TB
	said []string
}

func (f *failing) Fatalf(format string, args ...any) {
	f.said = append(f.said, fmt.Sprintf(format, args...))
}

func TestPauseNeedsABubble(t *testing.T) {
	f := &failing{TB: t}
	clustertest.Pause(f, clustertest.Start(t, 1)[0])
	if !slices.ContainsFunc(f.said, func(s string) bool { return strings.Contains(s, "synctest.Test") }) {
		t.Errorf("it says %q", f.said)
	}
}
