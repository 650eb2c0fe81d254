package hlc

import (
	"testing"
	"time"
)

// Versions rise above every floor and are never given twice. A clock that is far
// ahead is not followed; one that is a little ahead is.
func TestClock(t *testing.T) {
	c := New(Host{}, 1)
	far := c.followed() + uint64(10*MaxAhead.Milliseconds())<<counterBits
	seen := make(map[uint64]bool)
	for i := range 1000 {
		floor := uint64(0)
		switch i % 4 {
		case 1:
			floor = far
		case 2:
			floor = far + uint64(i)
		case 3:
			floor = maxVersion
		}
		v, ok := c.Next(floor)
		if !ok || v <= floor || seen[v] {
			t.Fatalf("Next(%d) is %d, given before: %t", floor, v, seen[v])
		}
		seen[v] = true
	}
	if ahead := c.Now() - c.physical(); c.Now() > c.followed() {
		t.Errorf("the clock is %v ahead", time.Duration(ahead>>counterBits)*time.Millisecond)
	}
	c.Observe(far)
	if c.Now() >= far {
		t.Error("an absurd clock is followed")
	}
	near := c.physical() + uint64(time.Minute.Milliseconds())<<counterBits
	c.Observe(near)
	if v, _ := c.Next(0); v <= near {
		t.Error("a clock a minute ahead is not followed")
	}
}
