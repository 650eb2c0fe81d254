package timing

import (
	"testing"
	"time"
)

func TestLacksUnit(t *testing.T) {
	for _, d := range []time.Duration{1, 60, 3600, 86400, 604800, 2592000, 31536000, 3600000, 86400000} {
		if !LacksUnit(d) {
			t.Errorf("%d passes", d)
		}
	}
	for _, d := range []time.Duration{-1, 0, time.Millisecond, 1500 * time.Microsecond, 9 * time.Millisecond, time.Second / 3, time.Hour} {
		if LacksUnit(d) {
			t.Errorf("%v is suspected", d)
		}
	}
}
