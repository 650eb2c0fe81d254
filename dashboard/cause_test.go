package dashboard

import (
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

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
