package local

import (
	"testing"
	"time"
)

func TestChanceOfAHitIgnoresItsPlace(t *testing.T) {
	for name, c := range map[string]struct {
		pages                   int
		betweenHits, afterPages time.Duration
		hasPoll                 bool // a lone hit between two pages
	}{
		"rare pages":      {pages: 2000, afterPages: time.Minute},
		"one a second":    {pages: 2000, afterPages: time.Second},
		"ten a second":    {pages: 20_000, afterPages: 100 * time.Millisecond},
		"250 a second":    {pages: 500_000, afterPages: 4 * time.Millisecond},
		"slow pages":      {pages: 2000, betweenHits: 70 * time.Millisecond, afterPages: time.Minute},
		"pages and polls": {pages: 2000, afterPages: time.Minute, hasPoll: true},
	} {
		var s sampler
		var now time.Duration
		var quarters [4]int
		chosen := 0
		for range c.pages {
			for place := range 20 {
				if s.chooses(now) {
					quarters[place/5]++
					chosen++
				}
				now += c.betweenHits
			}
			if c.hasPoll {
				s.chooses(now + c.afterPages/2)
			}
			now += c.afterPages
		}
		for _, count := range quarters {
			if count < chosen/6 || chosen < 1000 || chosen > int(now/time.Second) { // a sixth is 8 standard deviations off
				t.Fatalf("%s: the quarters of a page were chosen %v times in %v", name, quarters, now)
			}
		}
	}
}
