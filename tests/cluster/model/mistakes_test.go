//go:build mistakes

package model

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

// A new option or method changes what the seeds draw. So each mistake gets the first seeds whose options can show it.
func TestSimModelFindsMistakes(t *testing.T) {
	const seeds = 20
	refreshes := func(o options) bool { return o.Fresh > 0 && (o.Load != nil || o.LoadMany != nil) }
	defer mistakes.Make("")
	for mistake, mayShow := range map[string]func(options) bool{
		"touch-resets-age":     refreshes,
		"touch-ends-refresh":   refreshes,
		"refresh-drops-tags":   refreshes,
		"refresh-forgets-miss": func(o options) bool { return refreshes(o) && o.NegativeTTL > 0 },
		"tag-has-no-twin":      func(o options) bool { return o.Tags != nil },
		"touch-outlives-value": func(o options) bool { return o.TTLOf != nil },
	} {
		mistakes.Make("model/" + mistake)
		tried, found := 0, false
		for seed := uint64(1); tried < seeds && !found; seed++ {
			if p := drawPlan(seed); mayShow(p.options.options()) {
				tried++
				found = p.execute(t).failed
			}
		}
		t.Logf("%s: %d seeds", mistake, tried)
		if !found {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}
