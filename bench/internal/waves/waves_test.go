package waves

import "testing"

func TestNextKeepsTheLimitsOfADeploy(t *testing.T) {
	for name, c := range map[string]struct {
		left                         Change
		ready, starting, stop, start int
	}{
		"a rolling deploy begins": {Change{From: 12, Start: 12, Stop: 12, Surge: 3, Unavailable: 3}, 12, 0, 3, 6},
		"its first is ready":      {Change{From: 12, Start: 6, Stop: 9, Surge: 3, Unavailable: 3}, 10, 5, 1, 1},
		"one new still starts":    {Change{From: 12, Stop: 12, Surge: 12, StartFirst: true}, 23, 1, 0, 0},
		"all new are ready":       {Change{From: 12, Stop: 12, Surge: 12, StartFirst: true}, 24, 0, 12, 0},
	} {
		if stop, start := c.left.next(c.ready, c.starting); stop != c.stop || start != c.start {
			t.Errorf("%s: %d stop and %d start, want %d and %d", name, stop, start, c.stop, c.start)
		}
	}
}

func TestSwappedRolesNeedNoCopy(t *testing.T) {
	if got := newCopies([][]string{{"a", "b"}, {"a", "b"}}, [][]string{{"b", "a"}, {"c", "a"}}); got != 0.5 {
		t.Errorf("%v new copies of a slot, want 0.5", got)
	}
}
