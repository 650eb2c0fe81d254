//go:build mistakes

package node_test

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

// Each check of the stories can fail. The plans are short, and have no faults but those that the mistake needs.
func TestSimStoriesFindMistakes(t *testing.T) {
	full := func(p *plan) { p.memory = fullMemory }
	cases := []struct {
		mistake, finds string
		change         func(*plan)
	}{
		{"stories/update-blindly", "a stale read", nil},
		{"stories/update-loops", "Update ends", nil},
		{"stories/remove-always-finds", "no two Removes find a value", nil},
		{"stories/keys-are-lost", "Keys lists every key", nil},
		{"stories/wait-sleeps-on", "Wait wakes", nil},
		{"stories/wait-returns-at-once", "Wait waits", nil},
		{"stories/lock-is-taken-over", "a lock has one holder", nil},
		{"stories/session-comes-back", "a user stays logged out", nil},
		{"stories/client-removes-nothing", "no two Removes find a value", func(p *plan) { p.guests = 2 }},
		{"stories/needs-newest-protocol", "Keys is not supported", func(p *plan) { p.old, p.oldMinor = true, 2 }},
		{"node/lists-only-owners", "no node serves an unlisted key", full},
		{"members/headroom-from-versions", "KeepDeleted ends", func(p *plan) { p.drawRestarts(rand.New(rand.NewPCG(1, 1))); p.bursts = 0 }},
	}
	files, err := filepath.Glob("../../testdata/mistakes/stories/*.txt")
	if err != nil || len(files) != len(cases)-2 {
		t.Errorf("testdata/mistakes/stories has %d mistakes, want %d (error %v)", len(files), len(cases)-2, err)
	}
	for _, c := range cases {
		t.Run(c.mistake, func(t *testing.T) {
			mistakes.Make(c.mistake)
			defer mistakes.Make("")
			for seed := range uint64(10) {
				s := runWithFaults(t, seed, func(s *faultSim) {
					s.ExpectsErrors = true
					s.plan = &plan{nodes: 3, most: 3, backups: 1, near: time.Second, memory: 64 << 20, bursts: 10, lasts: 20 * time.Second}
					if s.plan.stories = true; c.change != nil {
						c.change(s.plan)
					}
				})
				if i := slices.IndexFunc(s.found, func(text string) bool { return strings.Contains(text, c.finds) }); i >= 0 {
					t.Logf("found with seed %d: %.150s", seed, s.found[i])
					return
				}
			}
			t.Errorf("no run has reported %q", c.finds)
		})
	}
}
