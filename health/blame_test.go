//go:build long

package health_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

// startInVain runs a node for a moment, as a supervisor does with one whose start fails. The others' searches miss it.
func (s *site) startInVain(host *simnet.Host, change func(*cluster.Config)) {
	n := s.StartOn(host, "c", s.Addrs(), change)
	time.Sleep(10 * time.Millisecond)
	_ = n.Close()
	time.Sleep(2 * time.Second)
}

func withAnotherSecret(c *cluster.Config) { c.Secret = testsecret.New() }

func TestReplicaThatIsRefusedIsAmber(t *testing.T) {
	for cause, change := range map[string]func(*cluster.Config){
		"it has another secret":        withAnotherSecret,
		`it belongs to cluster "blog"`: func(c *cluster.Config) { c.Cluster = "blog" },
	} {
		t.Run(cause, func(t *testing.T) {
			incident(t, func(s *site) {
				s.Secret = testsecret.New()
				s.start("a", "b")
				s.BackedUp(1)
				s.pass(2 * scrapeEvery)
				s.expect(health.Green)
				host := s.hosts["c"]
				s.startInVain(host, change)
				c := s.expect(health.Amber, "node_refused")
				s.matches(c.Title, host.Addr())
				s.matches(c.Evidence, host.Addr()+harness.SimPort+": "+cause)
				s.alerts("warning NodeRefused")
				s.start("c")
				s.BackedUp(1)
				s.expect(health.Green)
				s.stop("c")
				s.BackedUp(1)
				s.expect(health.Green)
			})
		})
	}
}

// The only replica is not blamed for one that fails to start, even while that one runs.
func TestLoneReplicaBesideARefusedOneIsAmber(t *testing.T) {
	incident(t, func(s *site) {
		s.Secret = testsecret.New()
		s.start("a")
		time.Sleep(10 * time.Second) // a node that has only just started believes a refusal
		wrong := s.StartOn(s.hosts["c"], "c", s.Addrs(), withAnotherSecret)
		defer wrong.Close()
		search := node.Of(s.nodes["a"]).Gossip
		search.Search()
		harness.Eventually(s.T, "a is refused", func() bool { return slices.ContainsFunc(search.Seeds(), gossip.Seed.Refused) })
		v := health.Watch(s.nodes["a"].Node).Verdict(s.T.Context())
		if text := fmt.Sprint(v.Conditions); !strings.Contains(text, "node_refused amber") || strings.Contains(text, " red ") {
			s.T.Errorf("it says %s", text)
		}
	})
}

func TestRefusalIsForgottenAndStrangersDoNotCount(t *testing.T) {
	incident(t, func(s *site) {
		s.start("a", "b")
		s.BackedUp(1)
		s.startInVain(s.Host(), withAnotherSecret) // it is not in Join
		probe, err := s.hosts["c"].Process().Dial(s.T.Context(), "tcp", s.nodes["a"].GossipAddr())
		s.must(err)
		_, err = io.WriteString(probe, strings.Repeat("GET /healthz HTTP/1.1\r\n", 20))
		s.must(err)
		s.expect(health.Green)
		s.must(probe.Close())

		s.startInVain(s.hosts["c"], withAnotherSecret)
		time.Sleep(5 * time.Minute) // the longest pause of Kubernetes between two starts
		s.expect(health.Amber, "node_refused")
		time.Sleep(time.Minute)
		s.expect(health.Green)
	})
}

func TestPauseAfterAReplacementBlamesOnlyThePausedNode(t *testing.T) {
	incident(t, func(s *site) {
		s.startFilled()
		s.kill("c")
		s.hosts["d"] = s.Host()
		s.start("d")
		s.BackedUp(1)
		s.expect(health.Green)
		a, key := s.nodes["a"], s.OwnedBy(s.nodes["b"], "keep", 1)[0]
		resume := s.pause("b")
		defer resume()
		if a.Keep.Set(s.T.Context(), key, nil) == nil {
			s.T.Fatal("b has answered")
		}
		time.Sleep(10 * time.Second)
		v := health.Watch(a.Node).Verdict(s.T.Context())
		s.matches(fmt.Sprint(v.Conditions), `^\[\{node_missing amber b went silent .* 1 call failed when b went silent `)
		if text := fmt.Sprint(v.Conditions); strings.Contains(text, "Start b") || strings.Contains(text, " c ") || strings.Contains(text, " c.") {
			s.T.Errorf("it says %s", text)
		}
		resume()
		s.pass(3 * scrapeEvery)
		s.expect(health.Green)
	})
}
