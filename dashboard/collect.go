package dashboard

import (
	"context"
	"maps"
	"sync"
	"time"
)

const (
	// The reports are used again for freshFor, and for perMember more with each member.
	freshFor  = 500 * time.Millisecond
	perMember = 10 * time.Millisecond
	// maxCharted is for how many members the last 15 minutes are kept.
	maxCharted = 32
	// Members count hot keys for a minute after they were asked, which is a little more than hotCountedFor.
	// They know the keys after hotKnownAfter.
	hotCountedFor = 55 * time.Second
	hotKnownAfter = time.Second
)

// collector asks all members for their reports while somebody looks at the page of this node. It
// keeps the last report of each, also of members that are gone.
type collector struct {
	asking   sync.Mutex // so that several pages cost no more than one; guards at and hotSince
	at       time.Time  // when all had been asked
	hotSince time.Time  // since when the members have counted hot keys

	mu      sync.Mutex // guards members
	members map[string]*member
}

// member is what a member has said.
type member struct {
	name     string
	report           // the last one
	points   series  // by this node's clock
	newest   float64 // the time of the last point, by the member's clock
	answered time.Time
	err      error     // why there is no newer report
	earlier  []history // of the processes that had its name before
}

// collect asks all members, unless that has just happened.
func (d *dashboard) collect() {
	c := &d.collector
	c.asking.Lock()
	defer c.asking.Unlock()
	isFresh := time.Since(c.at) < freshFor+time.Duration(len(d.node.Members()))*perMember
	hotKnown := c.hotSince.Add(hotKnownAfter)
	lacksHotKeys := c.at.Before(hotKnown) && !time.Now().Before(hotKnown)
	if isFresh && !lacksHotKeys {
		return
	}
	if time.Since(c.at) > hotCountedFor {
		c.hotSince = time.Now()
	}
	askAll(context.Background(), d, "report", c.last, c.heard)
	c.at = time.Now()
}

// untilHotKeys returns how long the members still need to find their hot keys.
func (c *collector) untilHotKeys() time.Duration {
	c.asking.Lock()
	defer c.asking.Unlock()
	return hotKnownAfter - time.Since(c.hotSince)
}

// last returns the time of the last point of a member, by the member's clock.
func (c *collector) last(name string) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.members[name]; m != nil {
		return m.newest
	}
	return 0
}

// heard takes a member's report.
func (c *collector) heard(name string, r report, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.members[name]
	if m == nil {
		m = &member{name: name, answered: time.Now()}
		c.members[name] = m
	}
	if m.err = err; err != nil {
		return
	}
	m.keepEarlier(r.Health.Run)
	m.report, m.answered = r, time.Now()
	m.Health.shift(m.answered.UnixMilli() - r.Now)
	if m.Backups == 0 { // its slots have all their backups, and that is none
		m.Slots.BackedUp = 0
	}
	for _, p := range r.Points {
		m.newest = p[at]
		if !c.charted(m) {
			break
		}
		p[at] += float64(m.answered.UnixMilli() - r.Now)
		p[arrived] = float64(m.answered.UnixMicro())
		m.points.add(p)
	}
	m.Points = nil
}

// charted reports whether a member's points are kept.
func (c *collector) charted(m *member) bool {
	n := 0
	for _, o := range c.members {
		if len(o.points) > 0 {
			n++
		}
	}
	return len(m.points) > 0 || n < maxCharted
}

// forget removes the members that have not answered for 15 minutes, also because nobody has asked.
func (c *collector) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.members, func(_ string, m *member) bool { return time.Since(m.answered) > kept })
}
