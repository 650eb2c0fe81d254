//go:build long

package model

import (
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

// A cache within its reserve behaves as it does with free memory.
func TestSimModelOnFullNodes(t *testing.T) {
	harness.EachSeed(t, 3, func(t *testing.T, seed uint64) {
		p := drawPlan(seed)
		p.full, p.steps = true, p.steps[:stepsOfAPlan/2]
		if r := p.execute(t); r.failed {
			t.Errorf("with %v:\n%s", p.options, strings.Join(r.trace, "\n")) // a shorter plan would evict at other times
		}
	})
}
