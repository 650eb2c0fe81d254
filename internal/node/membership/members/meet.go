package members

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// Two active members compare their terms before either is in the other's table. Package
// roster says why.

// Meetings asks for terms and tells them. The roster keeps the results.
type Meetings struct {
	m *Members
	// behind has the members whose last terms said so, with the Record.Resets that they had at first. Members.mu guards it.
	behind map[protocol.Member]uint64
}

// expectsReturns reports whether further members of a crowd are back, and will each make a table that takes slots anew.
// Either they are not admitted yet, or they have yet to offer their copies. It is called with Members.mu held.
func (mt *Meetings) expectsReturns(v *View) bool {
	others := mt.m.cfg.Peers.All()
	maps.DeleteFunc(mt.behind, func(id protocol.Member, _ uint64) bool { return others[id] == nil })
	isBehind := func(rec roster.Record) bool {
		resets, ok := mt.behind[rec.ID]
		return ok && resets == rec.Resets
	}
	lacksSome := len(v.Table.Reach) < len(others)+1
	return len(v.Table.Members) > timing.FewNodes && (lacksSome || slices.ContainsFunc(v.Records(), isBehind))
}

// expectsDrops reports whether this node is back in a crowd from which it was cut off. The members tell it one by one that
// they had dropped it, and each makes a table.
func (mt *Meetings) expectsDrops(t *roster.Table) bool {
	return t.Resume.Bypassed && !mt.m.cfg.Authority.Behind() && len(t.Members) > timing.FewNodes
}

// terms returns this node's record and what it tells a member.
func (mt *Meetings) terms(id protocol.Member) (roster.Record, roster.Terms) {
	mt.m.mu.Lock()
	defer mt.m.mu.Unlock()
	return mt.m.roster.Self(), mt.m.roster.Terms(id, mt.m.cfg.Slots.EverServed(), mt.m.cfg.Authority.Behind())
}

// met lets a member into the table that has told its terms. It returns this node's record
// and terms.
func (mt *Meetings) met(rec roster.Record, theirs roster.Terms) (self roster.Record, mine roster.Terms) {
	for {
		mt.m.Update(func(r *roster.Roster, now time.Duration) {
			mine = r.Met(now, rec, theirs, mt.m.cfg.Slots.EverServed(), mt.m.cfg.Authority.Behind())
			self = r.Self()
			if !theirs.Behind {
				delete(mt.behind, rec.ID)
			} else if _, known := mt.behind[rec.ID]; !known {
				mt.behind[rec.ID] = rec.Resets
			}
		})
		// A slot may have become active before the slots had the new table.
		if mt.m.cfg.Slots.EverServed() == mine.Served {
			return self, mine
		}
	}
}

// meetSoon asks a member for its terms until it has answered or is gone. The goroutine
// ends then.
func (mt *Meetings) meetSoon(id protocol.Member) {
	mt.m.cfg.Tasks.Go(func(ctx context.Context) {
		tasks.Retry(ctx, 10*time.Millisecond, time.Second, func() bool {
			p := mt.m.cfg.Peers.Get(id)
			if p != nil && mt.meetOnce(ctx, p, TellFor) {
				mt.m.pinger.pings(p) // until now it may have refused them
				return true
			}
			return p == nil
		})
	})
}

// meetOnce asks a member for its terms. It returns false if that has to be repeated: there
// was no answer, or this node has served its first slot meanwhile.
func (mt *Meetings) meetOnce(ctx context.Context, p *peers.Peer, timeout time.Duration) bool {
	self, mine := mt.terms(p.ID)
	reply, err := p.Call(ctx, codec.KindMeet, mine.Append(self.Append(nil, mt.m.cfg.Peers.Credentials())), timeout)
	if err != nil {
		return false
	}
	d := codec.NewDecoder(reply)
	rec, theirs, err := mt.decodeSaidBy(p.ID, &d)
	lost := roster.DecodeLossReport(&d, mt.m.cfg.Clock.Uptime())
	if err != nil || d.Failed() || mt.m.cfg.Slots.EverServed() != mine.Served {
		return false
	}
	mt.m.Update(func(r *roster.Roster, _ time.Duration) {
		r.Pause.Reported(p.ID, lost.Losses)
		mt.m.awaiting.takeLossReport(lost)
	})
	mt.met(rec, theirs)
	return mt.m.cfg.Slots.EverServed() == mine.Served
}

// SendLeaveNotice tells a member that this node has left. Advance comes first.
func (mt *Meetings) SendLeaveNotice(ctx context.Context, p *peers.Peer) {
	mt.meetOnce(ctx, p, LeaveNoticeFor)
}

// OnMeet takes another member's terms and answers with this node's. Or the other says goodbye.
func (mt *Meetings) OnMeet(from protocol.Member, body []byte) ([]byte, error) {
	rec, theirs, err := mt.saidBy(from, body)
	if err != nil {
		return nil, err
	}
	if rec.State == roster.Left {
		tell := mt.m.news.addLeaveNotice(func(r *roster.Roster, now time.Duration) { r.LeftGracefully(now, &rec) })
		tell()
		return nil, nil
	}
	if p := mt.m.cfg.Peers.Get(from); p != nil {
		p.NoteAlive() // after a pause the member relies on this answer, so it must not be dropped for that pause
	}
	self, mine := mt.met(rec, theirs)
	reply := mine.Append(self.Append(nil, mt.m.cfg.Peers.Credentials()))
	return mt.m.awaiting.appendLossReport(reply), nil
}

// saidBy reads what a member says about itself: its record, and its terms.
func (mt *Meetings) saidBy(from protocol.Member, b []byte) (rec roster.Record, theirs roster.Terms, err error) {
	d := codec.NewDecoder(b)
	return mt.decodeSaidBy(from, &d)
}

func (mt *Meetings) decodeSaidBy(from protocol.Member, d *codec.Decoder) (rec roster.Record, theirs roster.Terms, err error) {
	rec, theirs = roster.DecodeRecord(d), roster.DecodeTerms(d)
	if err = d.Err(); err == nil && (rec.ID != from || !mt.m.Believes(&rec)) {
		err = errNotItself
	}
	return rec, theirs, err
}

// OnState takes what a member says about itself.
func (mt *Meetings) OnState(from protocol.Member, b []byte) {
	rec, theirs, err := mt.saidBy(from, b)
	switch {
	case err != nil:
		mt.m.cfg.Peers.NoteMalformed(from, err)
	case rec.State == roster.Active && theirs.Known:
		if _, mine := mt.met(rec, theirs); mine.Drops > 0 { // this message gets no answer, and the member must hear that it was dropped
			mt.meetSoon(from)
		}
	default:
		mt.m.news.add(func(r *roster.Roster, now time.Duration) { r.HeardState(now, rec, theirs) })
		mt.m.Update(mt.m.news.tell)
	}
}
