package members

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
)

// Two active members compare their terms before either is in the other's table. Package
// roster says why.

// terms returns this node's record and what it tells a member.
func (m *Members) terms(id protocol.Member) (roster.Record, roster.Terms) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.roster.Self(), m.roster.Terms(id, m.Slots.EverServed(), m.Authority.Behind())
}

// met lets a member into the table that has told its terms. It returns this node's record
// and terms.
func (m *Members) met(rec roster.Record, theirs roster.Terms) (self roster.Record, mine roster.Terms) {
	for {
		m.Update(func(r *roster.Roster, now time.Duration) {
			mine = r.Met(now, rec, theirs, m.Slots.EverServed(), m.Authority.Behind())
			self = r.Self()
		})
		// A slot may have become active before the slots had the new table.
		if m.Slots.EverServed() == mine.Served {
			return self, mine
		}
	}
}

// meetSoon asks a member for its terms until it has answered or is gone. The goroutine
// ends then.
func (m *Members) meetSoon(id protocol.Member) {
	m.Tasks.Go(func(ctx context.Context) {
		tasks.Retry(ctx, 10*time.Millisecond, time.Second, func() bool {
			p := m.Peers.Get(id)
			if p != nil && m.meetOnce(ctx, p, TellFor) {
				m.Pinger.pings(p) // until now it may have refused them
				return true
			}
			return p == nil
		})
	})
}

// meetOnce asks a member for its terms. It returns false if that has to be repeated: there
// was no answer, or this node has served its first slot meanwhile.
func (m *Members) meetOnce(ctx context.Context, p *peers.Peer, timeout time.Duration) bool {
	self, mine := m.terms(p.ID)
	reply, err := p.Call(ctx, codec.KindMeet, mine.Append(self.Append(nil, m.Peers.Credentials())), timeout)
	if err != nil {
		return false
	}
	d := codec.NewDecoder(reply)
	rec, theirs, err := m.decodeSaidBy(p.ID, &d)
	lost := m.decodeLossReport(&d)
	if err != nil || d.Failed() || m.Slots.EverServed() != mine.Served {
		return false
	}
	m.Update(func(*roster.Roster, time.Duration) { m.takeLossReport(lost) })
	m.met(rec, theirs)
	return m.Slots.EverServed() == mine.Served
}

// OnMeet takes another member's terms and answers with this node's. Or the other says goodbye.
func (m *Members) OnMeet(from protocol.Member, body []byte) ([]byte, error) {
	rec, theirs, err := m.saidBy(from, body)
	if err != nil {
		return nil, err
	}
	if rec.State == roster.Left {
		tell := m.addGoodbye(func(r *roster.Roster, now time.Duration) { r.SaidGoodbye(now, &rec) })
		tell()
		return nil, nil
	}
	if p := m.Peers.Get(from); p != nil {
		p.NoteAlive() // after a pause the member relies on this answer, so it must not be dropped for that pause
	}
	self, mine := m.met(rec, theirs)
	reply := mine.Append(self.Append(nil, m.Peers.Credentials()))
	return m.appendLossReport(reply), nil
}

// saidBy reads what a member says about itself: its record, and its terms.
func (m *Members) saidBy(from protocol.Member, b []byte) (rec roster.Record, theirs roster.Terms, err error) {
	d := codec.NewDecoder(b)
	return m.decodeSaidBy(from, &d)
}

func (m *Members) decodeSaidBy(from protocol.Member, d *codec.Decoder) (rec roster.Record, theirs roster.Terms, err error) {
	rec, theirs = roster.DecodeRecord(d), roster.DecodeTerms(d)
	if err = d.Err(); err == nil && (rec.ID != from || !m.Believes(&rec)) {
		err = errNotItself
	}
	return rec, theirs, err
}

// OnState takes what a member says about itself.
func (m *Members) OnState(from protocol.Member, b []byte) {
	rec, theirs, err := m.saidBy(from, b)
	switch {
	case err != nil:
		m.Peers.NoteMalformed(from, err)
	case rec.State == roster.Active && theirs.Known:
		if _, mine := m.met(rec, theirs); mine.Drops > 0 { // this message gets no answer, and the member must hear that it was dropped
			m.meetSoon(from)
		}
	default:
		m.Heard(roster.FromItself, rec)
	}
}
