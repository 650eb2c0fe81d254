//go:build long

package health_test

import (
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/simnet"
)

// A member that gossip does not hear either is only missing, and its port is not to blame.
func TestMemberThatAnswersOnlyGossipIsNamed(t *testing.T) {
	for link, isNamed := range map[simnet.Link]bool{{Filter: simnet.PlainStreams}: true, {Cut: simnet.BlackHole}: false} {
		incident(t, func(s *site) {
			s.startFilled()
			setLinks := func(l simnet.Link) {
				for _, other := range []string{"a", "b"} {
					s.Net.SetLink(s.hosts[other].Name(), s.hosts["c"].Name(), l)
					s.Net.SetLink(s.hosts["c"].Name(), s.hosts[other].Name(), l)
				}
			}
			expectNamed := func(want bool) {
				s.T.Helper()
				list := health.Watch(s.nodes["a"].Node).Verdict(s.T.Context()).Conditions
				at := slices.Index(namesOf(list), "peer_unreachable")
				if at >= 0 != want {
					s.T.Fatalf("behind %+v, should c be named? %t. The status says %+v", link, want, list)
				}
				if want {
					s.matches(list[at].Title, "^No connection to c$")
					s.matches(list[at].Next, "peer port.*MTU")
				}
			}
			setLinks(link)
			time.Sleep(time.Minute)
			expectNamed(isNamed)
			setLinks(simnet.LAN())
			time.Sleep(time.Minute)
			expectNamed(false)
		})
	}
}
