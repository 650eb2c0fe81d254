//go:build mistakes

package model

import (
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

// A new option or method changes what the seeds draw. So each mistake gets the first seeds whose options can show it.
func TestSimModelFindsMistakes(t *testing.T) {
	const seeds = 100
	const wrongLoad = `k\d has .*, want` // the key has the value of another load
	refreshes := func(o options) bool { return o.Fresh > 0 && (o.Load != nil || o.LoadMany != nil) }
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		mayShow   func(options) bool
		violation string
	}{
		{"touch-resets-age", refreshes, wrongLoad},
		{"touch-ends-refresh", refreshes, wrongLoad},
		{"refresh-drops-tags", refreshes, "the keys with the tag"},
		{"refresh-forgets-miss", func(o options) bool { return refreshes(o) && o.NegativeTTL > 0 }, wrongLoad},
		{"tag-has-no-twin", func(o options) bool { return o.Tags != nil }, "the keys with the tag"},
		{"touch-outlives-value", func(o options) bool { return o.TTLOf != nil }, "ends at"},
	} {
		mistakes.Make("model/" + c.mistake)
		tried := 0
		var reported []string
		for seed := uint64(1); tried < seeds && !found.Has(reported, c.violation); seed++ {
			if p := drawPlan(seed); c.mayShow(p.options.options()) {
				tried++
				for _, line := range p.execute(t).trace {
					if difference, ok := strings.CutPrefix(line, "but "); ok {
						reported = append(reported, difference)
					}
				}
			}
		}
		t.Logf("%s: %d seeds", c.mistake, tried)
		found.Among(t, c.mistake, reported, c.violation)
	}
}
