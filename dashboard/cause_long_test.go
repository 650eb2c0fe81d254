//go:build long

package dashboard

import (
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// From the first failed call on, the headline names the node that hangs.
func TestHeadlineNamesTheNodeThatHangs(t *testing.T) {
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
