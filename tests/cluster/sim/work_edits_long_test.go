//go:build long

package sim

import (
	"slices"
	"testing"
)

// TestSimEdits plays the faults of the drawn plans with this workload. In a quarter of them, a member is of the last release.
func TestSimEdits(t *testing.T) {
	sum := make(tally)
	eachSeed(t, draw, 1, 4, func(t *testing.T, p plan) {
		p = slices.DeleteFunc(p, func(s step) bool { return s.verb == "run" || s.verb == "memory" }) // the lists would not fit
		text := p.String() + "; run edits"
		if p.settings().seed%4 == 3 {
			text += "; with older"
		}
		for s, checks := range expectPromises(t, read(t, text)) {
			sum.add(s, checks)
		}
	})
	t.Logf("checks, in all and under faults:\n%v", sum)
}
