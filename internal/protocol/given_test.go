//go:build long

package protocol

import "testing"

// The search plays the node around this package, and takes some of that node's rules as given. Without
// each of them it finds an error. Simulations show that the real node keeps them (TestSimNeedsRulesOfTheNode).
func TestGivenRulesAreNeeded(t *testing.T) {
	careless := func(sc *scenario) { sc.broken.retriesAnyWrite, sc.calls.retries = true, 1 }
	for _, tt := range []struct {
		rule, scenario string
		without        func(*scenario)
		want           string
	}{
		{"a Set is not sent again", "retried set, delete, stable", careless, staleHit},
		{"an Add is not sent again", "three adds, backup", careless, addTwice},
		{"an edit's attempt at another owner is its last", "edits: repeated stamped edit, sent three times, A->B", func(sc *scenario) { sc.broken.repeatsElsewhere = true }, addTwice},
		{"tags travel before a grant", "tag, kept, join", func(sc *scenario) { sc.broken.tagsStayBehind = true }, revived},
	} {
		sc := scenarioNamed(t, tt.scenario)
		tt.without(sc)
		sc.search.skipsLiveness = true
		if res := search(sc, 100_000, 1); res.why != tt.want {
			t.Errorf("without the rule that %s, the error after %d states is %q, want %q", tt.rule, res.states, res.why, tt.want)
		}
	}
}
