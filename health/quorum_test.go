//go:build long

package health_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The cluster has gone on without c. Only the return of a helps then, also while c answers again.
func TestSecondPauseIsBlamedForTheQuorum(t *testing.T) {
	incident(t, func(s *site) {
		s.startFilled()
		expectBlame := func(conditions ...string) {
			s.T.Helper()
			c := s.expect(health.Red, conditions...)
			s.matches(c.Next, `^Check the machine, the process and the network of a\. If one is gone for good[^.]*\.$`)
			s.matches(c.Evidence, `b misses 1 of 2 members: a\. Of two equal halves, only the one with a may serve`)
			text := fmt.Sprint(health.Watch(s.nodes["b"].Node).Verdict(s.T.Context()).Conditions)
			if strings.Contains(text, "Bind") || strings.Contains(text, "No answer from b") {
				s.T.Errorf("it says %s", text)
			}
		}
		resumeFirst := s.pause("c")
		defer resumeFirst()
		time.Sleep(40 * time.Second)
		defer s.pause("a")()
		time.Sleep(7 * time.Second)
		expectBlame("no_quorum", "node_missing")
		time.Sleep(35 * time.Second)
		expectBlame("no_quorum", "node_missing")
		resumeFirst()
		time.Sleep(7 * time.Second)
		expectBlame("no_quorum")
	})
}

// The remedy must be one that works with the way in which the nodes find each other.
func TestRemedyForALostQuorumFitsTheLookup(t *testing.T) {
	const delist, replace = "remove it from the DNS name", "start new replicas until"
	for name, c := range map[string]struct {
		join  string // empty: the hosts' addresses
		later func(*harness.Names)
		want  string
	}{
		"a name that lists all": {"peers", nil, delist},
		"fixed addresses":       {"", nil, replace},
		"Swarm":                 {"tasks.app", nil, replace},
		"Consul":                {"app.service.consul", nil, replace},
		"the lookup fails":      {"peers", func(dns *harness.Names) { dns.SetFail(errors.New("server misbehaving")) }, replace},
		"it names nobody":       {"peers", func(dns *harness.Names) { dns.Set() }, replace},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				nodes, names := s.ClusterByName(3, c.join)
				monitor := health.Watch(nodes[2].Node)
				s.Crash(true, nodes[:2]...)
				if c.later != nil {
					c.later(names[2])
				}
				time.Sleep(40 * time.Second)
				first := monitor.Verdict(s.T.Context()).Conditions[0]
				if first.Name != "no_quorum" || !strings.Contains(first.Next, c.want) || strings.Contains(first.Next, "DNS") != (c.want == delist) {
					s.Errorf("want no_quorum with %q, got %+v", c.want, first)
				}
			})
		})
	}
}

func TestMemberBehindASlowLinkIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		member   string
		fence    int
		failover time.Duration
		isNamed  bool
	}{
		"the last":             {member: "c", isNamed: true},
		"the tie-breaker":      {member: "a", isNamed: true},
		"with Fence":           {member: "c", fence: 2, isNamed: true},
		"with a long Failover": {member: "c", failover: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			incident(t, func(s *site) {
				s.Change = func(cfg *cluster.Config) { cfg.Fence, cfg.Failover = c.fence, c.failover }
				s.startFilled()
				for _, delay := range []time.Duration{200 * time.Millisecond, 500 * time.Millisecond, time.Second} { // a jump would be a silence
					s.delayLinks(c.member, delay)
					time.Sleep(2 * time.Second)
				}
				for range 6 {
					s.pass(scrapeEvery)
					s.expectNamedAsSlow(c.member, c.isNamed)
				}
				s.kill(c.member)
				s.pass(scrapeEvery)
				s.expectNamedAsSlow(c.member, false)
				for _, n := range s.nodes {
					s.Fill(10)
					if lost := s.Lost(n, entries); lost > 0 {
						s.Errorf("%d entries are lost", lost)
					}
				}
			})
		})
	}
}

// Both ends keep their quorum through the third member, so stopping either would be wrong.
func TestOneSlowLinkNamesNobody(t *testing.T) {
	for _, fence := range []int{0, 2} {
		incident(t, func(s *site) {
			s.Change = func(cfg *cluster.Config) { cfg.Fence = fence }
			s.startFilled()
			a, c := s.hosts["a"].Name(), s.hosts["c"].Name()
			for _, delay := range []time.Duration{200 * time.Millisecond, 500 * time.Millisecond, time.Second} {
				s.Net.SetLink(a, c, simnet.Link{Latency: delay, Jitter: delay})
				s.Net.SetLink(c, a, simnet.Link{Latency: delay, Jitter: delay})
				time.Sleep(2 * time.Second)
			}
			s.pass(2 * scrapeEvery)
			s.expectNamedAsSlow("c", false)
		})
	}
}

// delayLinks gives a member round trips of two to four times the delay.
func (s *site) delayLinks(member string, delay time.Duration) {
	for name, host := range s.hosts {
		if name != member {
			link := simnet.Link{Latency: delay, Jitter: delay}
			s.Net.SetLink(host.Name(), s.hosts[member].Name(), link)
			s.Net.SetLink(s.hosts[member].Name(), host.Name(), link)
		}
	}
}

// expectNamedAsSlow checks the first condition on the other nodes.
func (s *site) expectNamedAsSlow(member string, want bool) {
	s.T.Helper()
	for name, n := range s.nodes {
		if name == member {
			continue
		}
		list := health.Watch(n.Node).Verdict(s.T.Context()).Conditions
		if slices.Contains(namesOf(list), "member_too_slow") != want || slices.Contains(namesOf(list), "no_quorum") {
			s.T.Fatalf("should %s name %s? %t. It says %+v", name, member, want, list)
		}
		if want {
			s.matches(list[0].Next, "^Stop "+member+`, or raise -failover \(Config.Failover\)`)
		}
	}
}
