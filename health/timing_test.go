//go:build long

package health_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/redisfront"
)

func TestFailuresInEachMinuteAlert(t *testing.T) {
	incident(t, func(s *site) {
		s.startFilled()
		key := s.OwnedBy(s.nodes["b"], "c", 1)[0]
		for range 3 {
			for range 20 {
				ctx, cancel := context.WithTimeout(s.T.Context(), time.Microsecond)
				_ = s.nodes["a"].C.Set(ctx, key, nil) // times out
				cancel()
			}
			s.pass(time.Minute)
		}
		s.alerts("critical CallsFail")
	})
}

func TestNewMonitorIsNotGreenInDoubt(t *testing.T) {
	incident(t, func(s *site) {
		nodes := s.Cluster(2)
		if v := health.Watch(nodes[0].Node).Verdict(s.T.Context()); v.Level != health.Unknown {
			s.T.Errorf("without a report of the other member, the verdict is %+v", v)
		}
	})
}

func TestSurgeReplacesNoMissingNode(t *testing.T) {
	incident(t, func(s *site) {
		s.startFilled()
		s.kill("c")
		s.BackedUp(1)
		s.hosts["d"] = s.Host()
		s.start("d")
		time.Sleep(spread)
		s.matches(fmt.Sprint(health.Watch(s.nodes["d"].Node).Verdict(s.T.Context()).Earlier), "c had been dropped")
		s.stop("a")
		s.BackedUp(1)
		s.expect(health.Amber, "node_missing")
	})
}

func TestEvictionsBeforeAPatternCountsAsUnmatched(t *testing.T) {
	incident(t, func(s *site) {
		s.Change = func(c *cluster.Config) { c.Memory = 5 << 20 }
		s.startFilled()
		set := s.redisSetter(s.nodes["a"], redisfront.Pattern{Match: "session:*", Cache: "logins", KeepDeleted: time.Minute})
		for i := range 200 {
			set(fmt.Sprint("page:", i), 50<<10)
		}
		s.pass(scrapeEvery)
		s.expect(health.Red, "unprotected_keys_evicted", "pattern_unmatched")
	})
}
