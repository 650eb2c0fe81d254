package health_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

func (s *site) openLocal(node string) *local.Cache[int, int] {
	load := func(_ context.Context, key int) (int, error) { return key, nil }
	c, err := local.New(s.nodes[node].Node, "users", local.Options[int, int]{Load: load})
	s.must(err)
	return c
}

func TestValueThatDiffersIsAmber(t *testing.T) {
	incident(t, func(s *site) {
		s.start("a", "b")
		s.BackedUp(1)
		users, err := local.New(s.nodes["a"].Node, "users", local.Options[int, int]{
			Load:   func(context.Context, int) (int, error) { return 0, nil },
			Verify: func(key, _, _ int) bool { return key == 1 },
		})
		s.must(err)
		for _, key := range []int{1, 1, 2, 2} {
			_, _ = users.Get(s.T.Context(), key)
			time.Sleep(time.Second)
		}
		s.pass(scrapeEvery)
		s.matches(s.expect(health.Amber, "values_differ").Title, `^1 value of users differed`)
		s.alerts("warning ValuesDiffer")
		s.matches(fmt.Sprint(s.scrapes), `local_cache_verified_total{[^}]*cache="users"}:2`)
		s.matches(fmt.Sprint(s.scrapes), `local_cache_differed_total{[^}]*cache="users"}:1`)
	})
}

func TestOlderNodeIsNamedAndPagesNobody(t *testing.T) {
	incident(t, func(s *site) {
		s.start("a", "b")
		s.Change = func(c *cluster.Config) { harness.Env(c).Speaks = wire.Version{Major: 5, Minor: 8} }
		s.start("c")
		s.Change = nil
		s.BackedUp(1)
		s.expect(health.Green) // nobody has a local cache

		s.openLocal("a")
		s.expect(health.Green, "local_caches_bypassed") // a script waits for green before it upgrades the next node
		c := health.Watch(s.nodes["b"].Node).Verdict(s.T.Context()).Conditions[0]
		s.matches(c.Title, `every read .* c is upgraded`)
		s.matches(c.Evidence, `v0\.8\.0`)
		s.alerts()

		s.restartInTurn("c")
		s.expect(health.Green)
	})
}

// Only neighbours reach each other, so no third node can relay between a and d.
func TestUnreachedMemberIsNamed(t *testing.T) {
	incident(t, func(s *site) {
		s.hosts["d"] = s.Host()
		s.start("a", "b", "c", "d")
		s.BackedUp(1)
		users := s.openLocal("a")
		for _, pair := range [][2]string{{"a", "c"}, {"a", "d"}, {"b", "d"}} {
			ends := harness.HostsOf([]*harness.SimNode{s.nodes[pair[0]], s.nodes[pair[1]]})
			s.Net.Split(ends[:1], ends[1:], sim.BlackHole)
		}
		find := func() health.Condition {
			time.Sleep(spread)
			v := health.Watch(s.nodes["b"].Node).Verdict(s.T.Context())
			if i := slices.Index(namesOf(v.Conditions), "local_changes_fail"); i >= 0 {
				return v.Conditions[i]
			}
			return health.Condition{}
		}
		for range 4 {
			_ = users.Delete(s.T.Context(), 1)
			time.Sleep(time.Second)
		}
		c := find()
		s.matches(string(c.Level)+": "+c.Title, `^red: .* fail on a, .* reach d$`)

		s.Net.Heal()
		s.Agreed()
		if c := find(); c.Name != "" {
			s.T.Errorf("after the repair: %+v", c)
		}
	})
}
