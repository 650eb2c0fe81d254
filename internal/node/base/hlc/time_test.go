package hlc

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

// machine has clocks that a test can set.
type machine struct {
	ahead, slept time.Duration
	others       time.Duration // how far the clocks of most hosts are ahead
}

func (m *machine) clock() *Clock {
	c := New(Host{Now: func() time.Time { return time.Now().Add(m.ahead) }, Slept: func() time.Duration { return m.slept }}, 1)
	c.MostShow = func(uint64) uint64 { return At(time.Now().Add(m.others)) }
	return c
}

func TestTimeIsHeldBackUntilMostHostsAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m machine
		c := m.clock()
		for _, step := range []struct {
			what               string
			host, others, want time.Duration
		}{
			{"a small step", time.Second, 0, time.Second},
			{"a jump", time.Hour, 0, time.Second},
			{"its correction", 0, 0, 0},
			{"a jump back", -time.Hour, 0, -time.Hour},
			{"its correction", 0, 0, 0},
			{"a jump that is partly right", time.Hour, time.Minute, time.Minute},
			{"the others follow", time.Hour, time.Hour, time.Hour},
			{"the others go further", time.Hour, 2 * time.Hour, time.Hour},
		} {
			m.ahead, m.others = step.host, step.others
			if got := time.Until(c.Wall()); got != step.want || c.Held() != step.host-step.want {
				t.Errorf("after %s the time leads by %v, want %v, and is held back by %v", step.what, got, step.want, c.Held())
			}
		}
	})
}

func TestAdopt(t *testing.T) {
	for name, test := range map[string]struct{ ahead, saved, answerTakes, want time.Duration }{
		"a clock that is ahead":        {ahead: time.Hour, want: 0},
		"a clock that is nearly right": {ahead: near, want: near},
		"a clock that is behind":       {ahead: -time.Hour, want: -time.Hour},
		"a snapshot that is ahead too": {ahead: time.Hour, saved: time.Hour, want: time.Hour},
		"versions with a usual lead":   {ahead: time.Hour, saved: 2 * near, want: 0},
		"a pause before the answer":    {answerTakes: time.Minute, want: 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := machine{ahead: test.ahead}
			c := m.clock()
			c.Raise(At(time.Now().Add(test.saved)))
			asked, theirs := c.Uptime(), At(time.Now())
			time.Sleep(test.answerTakes)
			c.Adopt(theirs, asked)
			if got := time.Until(c.Wall()); got != test.want {
				t.Errorf("with %s the time leads by %v, want %v", name, got, test.want)
			}
		})
	}
}

func TestTimeIsNeverAheadOfTheHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rand.New(rand.NewPCG(1, 2))
		draw := func() time.Duration { return time.Duration(r.Int64N(1 << (20 + r.IntN(25)))) }
		var m machine
		c := m.clock()
		var last time.Duration
		for i := range 20_000 {
			switch d := draw(); r.IntN(5) {
			case 0:
				m.ahead = d - draw()
			case 1:
				m.others = d - draw()
			case 2:
				m.ahead, m.slept = m.ahead+d, m.slept+d
			case 3:
				c.Adopt(At(time.Now().Add(m.others)), last)
			case 4:
				time.Sleep(d)
			}
			glance, uptime := c.Glance(), c.Uptime()
			if lead := time.Until(c.Wall()); lead > m.ahead || glance < last || uptime < glance {
				t.Fatalf("step %d: the time leads by %v with %+v, and the uptime goes from %v over %v to %v", i, lead, m, last, glance, uptime)
			}
			last = uptime
		}
	})
}

// A value that is stored before the first beat must not expire at that beat.
func TestSuspensionCountsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m machine
		c := m.clock()
		m.ahead, m.slept = time.Hour, time.Hour
		if uptime, lead := c.Uptime(), time.Until(c.Wall()); uptime != time.Hour || c.Glance() != time.Hour || lead != time.Hour {
			t.Errorf("the uptime has moved by %v, and the time by %v", uptime, lead)
		}
	})
}

func TestNoSuspensionIsMadeUp(t *testing.T) {
	for range 1000 {
		if d := countSuspensions()(); d != 0 {
			t.Fatal(d)
		}
	}
}

func TestFastestLeavesOutTheHeadroom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const headroom = 5 * time.Second
		c := New(Host{}, 1)
		c.RequireAnnouncements(headroom, func() {})
		for _, ahead := range []time.Duration{0, time.Second} {
			c.NoteLead(At(time.Now().Add(ahead + headroom)))
			if got := c.LeadOf(c.Fastest(time.Now())); got < ahead || got > ahead+3*time.Millisecond {
				t.Errorf("beside a clock that is %v ahead, the fastest leads by %v", ahead, got)
			}
		}
	})
}
