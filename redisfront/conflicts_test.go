//go:build long

package redisfront

import (
	"fmt"
	"sync"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

// Refused writes are how an operator finds lost logins, so a conflict that a command overcomes must not be among them.
func TestSimRetriedConflictsAreNotRefused(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		const clients, each = 4, 25
		var fronts []*front
		for _, n := range s.Cluster(2) {
			server, err := New(n.Node, patterns(s.T, "kept:*=kept,keep-deleted=1m"))
			if err != nil {
				s.T.Fatal(err)
			}
			defer server.Close()
			fronts = append(fronts, &front{Server: server, t: s.T})
		}
		for cache, key := range map[string]string{"redis-0": "n", "kept": "kept:n"} {
			var counting sync.WaitGroup
			for i := range 2 * clients {
				counting.Go(func() {
					c := fronts[i%2].dialOwn()
					for range each {
						c.talk("INCR " + key + " => :…")
					}
				})
			}
			counting.Wait()
			fronts[0].dialOwn().talk(fmt.Sprintf("GET %s => %d", key, 2*clients*each))
			a, b := fronts[0].cache(cache).Stats(), fronts[1].cache(cache).Stats()
			if conflicts := a.Writes+b.Writes > 2*clients*each; conflicts != (cache == "kept") || a.Refused+b.Refused != 0 {
				s.T.Errorf("%s: %d of %d attempts count as refused: want conflicts only with keep-deleted, and no refusal", cache, a.Refused+b.Refused, a.Writes+b.Writes)
			}
		}
		fronts[0].dialOwn().talk("DEL kept:n => :1 \n INCR kept:n => -DELETED… \n SET n 1 NX => nil")
		if deleted, changed := fronts[0].cache("kept").Stats().Refused, fronts[0].cache("redis-0").Stats().Refused; deleted != 1 || changed != 1 {
			s.T.Errorf("%d and %d real refusals count, want one of each", deleted, changed)
		}
	})
}
