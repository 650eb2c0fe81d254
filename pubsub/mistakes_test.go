//go:build mistakes

package pubsub_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

// Each mistake breaks a promise in one sort of episode.
func TestSimNeedsRulesOfMessages(t *testing.T) {
	defer mistakes.Make("")
	const calm, older = "a member joins and another leaves", "an older member comes, is paused and leaves"
	for _, c := range []struct{ mistake, first, second, finds string }{
		{"publishes-before-start", calm, calm, "out of order"},
		{"subscribes-without-waiting", calm, calm, "without a fault"},
		{"publishes-without-waiting", calm, calm, "out of order"},
		{"leaves-without-goodbye", calm, calm, "a gap without a fault"},
		{"no-gap-after-outage", older, older, "no gap after the loss"},
		{"delivers-overtaken", older, older, "no gap after a late message"},
		{"ignores-unordered", "a node is paused briefly", "a node is paused for long", "no gap after a late message"},
		{"keeps-nothing", "a node is cut off", "a node is paused for long", "a loss in place of a delay"},
		{"never-was-away", "a member ends while a client is paused", calm, "no gap after the loss"},
		{"misses-only-the-silent", "a member crashes while a client is refused", calm, "no gap after the loss"},
		{"hears-of-no-visitor", "a member comes and leaves while a client is paused", calm, "no gap after the loss"},
		{"stays-suspicious", "a node is paused briefly", "a member crashes", "a loss is reported for a delay"},
	} {
		mistakes.Make("pubsub/" + c.mistake)
		list := slices.DeleteFunc(slices.Clone(episodes), func(e episode) bool { return e.name != c.first && e.name != c.second })
		if len(list) == 1 {
			list = append(list, list[0])
		}
		found := false
		for seed := uint64(0); seed < 40 && !found; seed++ {
			if found = strings.Contains(strings.Join(runWorld(t, seed, list), "\n"), c.finds); found {
				t.Logf("%s is found with the seed %d", c.mistake, seed)
			}
		}
		if !found {
			t.Errorf("no run with the mistake %s has reported %q", c.mistake, c.finds)
		}
	}
}
