//go:build mistakes

package rules

import (
	"slices"
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

func TestRulesNeededForLinks(t *testing.T) {
	defer mistakes.Make("")
	all := slices.Concat(scenarios, deepScenarios)
	for _, c := range []struct{ mistake, scenario, want string }{
		{"resumes-from-the-last-ack", "a break", twice},
		{"sends-before-resume", "a cut", twice},
		{"ignores-a-knock", "a cut", endless},
		{"ignores-the-deadline", "a subscription", silentLoss},
		{"makes-up-twice", "a subscription", twice},
		{"moves-without-report", "a subscription", noDoubt},
		{"trusts-the-position", "an overtaken message and a break", silentLoss},
		{"keeps-old-positions", "an overtaken message and two breaks", silentLoss},
		{"reports-at-an-old-position", "an overtaken message, two breaks and a small history", silentLoss},
		{"gives-up-moved-messages", "an overtaken message and a small backlog", silentLoss},
		{"confirms-after-goodbye", "a subscription and a goodbye", silentLoss},
		{"trusts-a-goodbye", "a subscription and a goodbye", silentLoss},
		{"forgets-unconfirmed", "a subscription and a break", silentLoss},
		{"confirms-by-asking", "a subscription and a break", silentLoss},
		{"hides-what-was-left-out", "a subscription and a small history", silentLoss},
		{"hides-what-was-given-up", "a small backlog", silentLoss},
		{"trusts-a-forgotten-peer", "a long outage", silentLoss},
		{"reports-loss-first", "a loss between messages", outOfOrder},
		{"reports-loss-once", "a loss and two breaks", silentLoss},
		{"resends-without-report", "a break", noDoubt},
		{"slow-without-report", "late messages", noDoubt},
		{"leaves-without-report", "late messages", noDoubt},
		{"leaves-before-resume", "a goodbye", silentLoss},
	} {
		mistakes.Make("link/" + c.mistake)
		i := slices.IndexFunc(all, func(s scenario) bool { return s.name == c.scenario })
		if why, trace, _ := all[i].search(); why != c.want {
			t.Errorf("with the mistake %s the search ends with %q, want %q:%v", c.mistake, why, c.want, trace)
		}
	}
}
