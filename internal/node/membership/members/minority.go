package members

import (
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// Without the fence, a node that lacks its quorum is in a minority. This file tells that to its calls and to the operator.

// minority knows for how long that has lasted. It counts beats, so a pause of this node does not use up the patience.
type minority struct {
	beats   int                         // only the heartbeat uses it
	roll    atomic.Pointer[roster.Roll] // of the last beat; nil outside a minority
	lasting atomic.Bool                 // it has lasted for the patience
}

// loggedAfter is the number of beats in a minority that is logged. A node that joins or resumes is in one for a moment.
const loggedAfter = 3

// InMinority reports whether this node has no fence, and serves nothing because too few members answer.
func (m *Members) InMinority() bool { return m.cfg.Fence == 0 && m.cfg.Authority.LacksQuorum() }

// StaysInMinority reports whether that has lasted for the patience. Then no call waits for its end.
func (m *Members) StaysInMinority() bool { return m.minority.lasting.Load() && m.InMinority() }

// CountMissing returns how many of how many voters did not answer at the last beat in a minority. It takes no lock.
func (m *Members) CountMissing() (missing, voters int) {
	if roll := m.minority.roll.Load(); roll != nil {
		return len(roll.Missing), roll.Voters
	}
	return 0, 0
}

// Roll returns the state of the derived quorum.
func (m *Members) Roll() roster.Roll {
	return Query(m, func(r *roster.Roster) roster.Roll { return r.Quorum.CallRoll(m.cfg.Clock.Uptime()) })
}

// SilentNames returns the sorted names of the members that this node waits for.
func (m *Members) SilentNames() (names []string) {
	ids := Query(m, (*roster.Roster).Silent)
	if m.InMinority() {
		ids = append(ids, m.Roll().Missing...)
	}
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		names = append(names, m.NameOf(id))
	}
	slices.Sort(names)
	return names
}

// TooSlowNames returns the names of the members whose round trips are too long for a lease.
func (m *Members) TooSlowNames() (names []string) {
	for _, id := range Query(m, func(r *roster.Roster) []protocol.Member { return r.Quorum.TooSlow(m.cfg.Clock.Uptime()) }) {
		names = append(names, m.NameOf(id))
	}
	return names
}

// watchMinority is called at each beat.
func (m *Members) watchMinority() {
	x := &m.minority
	if !m.InMinority() {
		if x.beats >= loggedAfter {
			m.cfg.Log.Info("cluster: serving again: the silent members answer, have ended, or were replaced")
		}
		x.beats = 0
		x.lasting.Store(false)
		x.roll.Store(nil)
		return
	}
	x.beats++
	roll := m.Roll()
	x.roll.Store(&roll)
	if x.beats == loggedAfter {
		m.cfg.Log.Warn("cluster: too few members answer: this node keeps its entries, and its calls wait",
			"silent", strings.Join(m.SilentNames(), ", "), "patience", m.PatienceNow())
	}
	lasted := time.Duration(x.beats) * timing.OwnOf(m.cfg.Failover).Beat
	if !x.lasting.Load() && lasted >= m.PatienceNow() {
		x.lasting.Store(true)
		m.cfg.Log.Warn("cluster: still no quorum: calls fail until the silent members return or are replaced",
			"silent", strings.Join(m.SilentNames(), ", "))
	}
}
