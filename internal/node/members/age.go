package members

import (
	"time"

	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// tickAge turns this node old when its time has come. Only Tick calls it.
func (m *Members) tickAge(now time.Duration) {
	switch at := time.Duration(m.oldAt.Load()); {
	case at == 0:
	case now < at:
		m.Alarm.By(at)
	case m.Authority.MayAnswer(): // after a pause it first has to learn what it missed
		m.oldAt.Store(0)
		m.Update(func(r *roster.Roster, _ time.Duration) { r.TurnOld() })
	}
}

// agesAfter is roster.Roster.AgesAfter.
func (nr *NextRings) agesAfter(joiners map[protocol.Member]string, leavers []string, backups int) map[string]ring.Age {
	return Query(nr.m, func(r *roster.Roster) map[string]ring.Age { return r.AgesAfter(joiners, leavers, backups) })
}

// BacksExtra reports whether this node is the slot's extra backup.
func (v *View) BacksExtra(slot int) bool {
	h, ok := v.Ring.Extra(slot)
	return ok && v.Holders[h].Peer == nil
}
