package dashboard

import (
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// From the first failed call on, the headline names the node that hangs.
func TestHeadlineNamesTheNodeThatHangs(t *testing.T) {
	slow.Test(t)
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		d := New(nodes[0].Node, Options{}).(*dashboard)
		for _, n := range nodes[1:] {
			New(n.Node, Options{})
		}
		hung, c := nodes[2], harness.Open(s.T, nodes[0].Node, "c", cluster.Options[string]{})
		key := s.OwnedBy(hung, "c", 1)[0]
		hung.Freeze()
		defer hung.Thaw()
		if err := c.Set(s.T.Context(), key, "v"); err == nil {
			s.T.Fatal("a Set at the node that hangs returned nil")
		}
		var last *state
		for range 20 {
			last = d.state(0)
			if h := last.Headline; h.Level != "bad" || !strings.Contains(h.Title, hung.Name()+" ") {
				s.T.Fatalf("it says:\n%s", last)
			}
			time.Sleep(time.Second)
		}
		if last.Headline.Title != "1 call failed when n3 went silent" || !last.says("warn", "n3 went silent") {
			s.T.Errorf("at the end it says:\n%s", last)
		}
	})
}

func TestUnusedCacheIsNotListed(t *testing.T) { harness.Virtual(t, testUnusedCacheIsNotListed) }

func testUnusedCacheIsNotListed(t *harness.Bubble) {
	nodes, all := start(t, 1, Options{})
	c := harness.Open(t, nodes[0], "idle", cluster.Options[string]{KeepDeleted: time.Minute})
	if s := all[0].state(0); len(s.Table) > 0 || len(s.Caches) > 0 {
		t.Errorf("it lists %+v and %q", s.Table, s.Caches)
	}
	_, _ = c.Get(t.Context(), "k")
	await(t, all[0], "the miss", func(s *state) bool { return s.row("idle").Misses == 1 })
}

func TestNamesOfNodesInText(t *testing.T) {
	const name = "a\u009b2J\u202eb"
	s := &state{Self: name, Nodes: []nodeState{{Name: name}}, Events: []event{{Name: name, Why: name}}}
	if got := s.String(); strings.Count(got, `a\u009b2J\u202eb`) != 4 {
		t.Errorf("it prints %q", got)
	}
}
