//go:build long

package protocol

import (
	"strings"
	"testing"
)

// The fence does not keep its promise without the quorum, without the wait for removed
// members, or without announced versions.
func TestFenceIsNeeded(t *testing.T) {
	for what, leave := range map[string]func(*scenario){
		"the fence": func(sc *scenario) { sc.broken.servesWithoutQuorum = true },
		"waiting":   func(sc *scenario) { sc.broken.takesWithoutWaiting = true },
		"telling":   func(sc *scenario) { sc.broken.announcesNoVersions = true },
	} {
		names := []string{"fence, A suspected, set", "fence, A suspected, set+del, backup", "fence, A cut off, set, backup", "fence, A suspected, clear"}
		if what == "telling" {
			names = []string{"fence, A suspected, set", "fence, A cut off, set", "fence, A suspected, set, B has heard", "fence, A cut off, set, B has heard"}
		}
		for _, name := range names {
			sc := scenarioNamed(t, name)
			leave(sc)
			if res := search(sc, 1_000_000, 1); !strings.HasPrefix(res.why, staleHit) {
				t.Errorf("without %s, in %q after %d states: %q", what, name, res.states, res.why)
			}
		}
	}
}
