package members

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/roster"
)

// The roster says which members are awaited. This file tells that to the slots, to other members and to the operator.

// AwaitsSince is protocol.Shared.AwaitsSince. It takes no lock.
func (m *Members) AwaitsSince() uint64 { return m.awaitsSince.Load() }

// beginAwaiting is called with mu held, before the slots get a table without an awaited member. Grants carry the clock,
// so each copy that begins empty under that table has a later origin, whatever its owner's clock shows.
func (m *Members) beginAwaiting() {
	now := m.Clock.Uptime()
	m.doubt.Note(now, max(m.Clock.Present(), 1))
	since := m.doubt.Since(now)
	m.Clock.Observe(since)
	m.awaitsSince.Store(since)
}

// lossReport is what a member knows of lost ones. It ends an exchange and the answer to a meeting.
type lossReport struct {
	losses      []roster.Loss
	awaitsSince uint64
}

func (m *Members) appendLossReport(b []byte) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	b = roster.AppendLosses(b, m.roster.Losses(), m.Clock.Uptime())
	return binary.AppendUvarint(b, m.doubt.Since(m.Clock.Uptime()))
}

// decodeLossReport returns an empty report for a member before protocol 5.5.
func (m *Members) decodeLossReport(d *codec.Decoder) (report lossReport) {
	if !d.More() {
		return report
	}
	report.losses = roster.DecodeLosses(d, m.Clock.Uptime())
	report.awaitsSince = d.Uvarint()
	if !hlc.Plausible(report.awaitsSince) {
		d.Fail()
	}
	return report
}

// takeLossReport must be called within Update.
func (m *Members) takeLossReport(report lossReport) {
	m.roster.OthersLost(report.losses)
	m.Clock.Observe(report.awaitsSince)
	if m.roster.SharesDoubt() {
		m.doubt.Note(m.Clock.Uptime(), report.awaitsSince)
	}
}

// PatienceNow returns the patience that applies among the present members, or 0 for none.
func (m *Members) PatienceNow() time.Duration { return Query(m, (*roster.Roster).Patience) }

// SilentNames returns the sorted names of the members that this node waits for.
func (m *Members) SilentNames() (names []string) {
	for _, id := range Query(m, (*roster.Roster).Silent) {
		names = append(names, m.NameOf(id))
	}
	slices.Sort(names)
	return names
}

// InMinority reports whether this node has no fence, and serves nothing because less than half of the members answer.
func (m *Members) InMinority() bool { return m.Fence == 0 && m.Authority.LacksQuorum() }

// minorityLog logs when a node stops serving for the lack of answers, and when that ends. Only the heartbeat uses it.
type minorityLog struct{ beats int }

// loggedAfter is the number of beats in a minority that is logged. A node that joins or resumes is in one for a moment.
const loggedAfter = 3

func (l *minorityLog) beat(m *Members) {
	if !m.InMinority() {
		if l.beats >= loggedAfter {
			m.Log.Info("cluster: serving again: the silent members answer, or were dropped")
		}
		l.beats = 0
		return
	}
	l.beats++
	if l.beats == loggedAfter {
		m.Log.Warn("cluster: less than half of the members answer: this node keeps its entries, and its calls wait",
			"silent", strings.Join(m.SilentNames(), ", "), "patience", m.PatienceNow())
	}
}
