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
	for _, c := range []struct{ mistake, episode, finds string }{
		{"publishes-before-start", "a member joins and another leaves", "without a fault"},
		{"subscribes-without-waiting", "a member joins and another leaves", "without a fault"},
		{"publishes-without-waiting", "a member joins and another leaves", "out of order"},
		{"leaves-without-goodbye", "a member joins and another leaves", "a gap without a fault"},
		{"no-gap-after-outage", "a node is cut off", "no gap after the loss"},
		{"delivers-overtaken", "a node is paused briefly", "out of order"},
	} {
		mistakes.Make("pubsub/" + c.mistake)
		e := episodes[slices.IndexFunc(episodes, func(e episode) bool { return e.name == c.episode })]
		found := false
		for seed := uint64(0); seed < 40 && !found; seed++ {
			if found = strings.Contains(strings.Join(runWorld(t, seed, []episode{e, e}), "\n"), c.finds); found {
				t.Logf("%s is found with the seed %d", c.mistake, seed)
			}
		}
		if !found {
			t.Errorf("no run with the mistake %s has reported %q", c.mistake, c.finds)
		}
	}
}
