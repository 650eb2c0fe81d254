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

// Two active members meet before either adds the other to its table: they exchange roster.Terms, which show whether they
// have served apart, as across a network partition. Package roster explains the rules.

// Meetings exchanges roster.Terms with other members, to find out whether they have served apart. The roster keeps the results.
type Meetings struct {
	m *Members
	// behind maps each member that is still catching up after a pause or partition (Terms.Behind) to its Record.Resets when it
	// first said so. Members.mu guards it.
	behind map[protocol.Member]uint64
}

// expectsReturns reports whether, in a large cluster, more members are about to return, each causing another merge of the
// slots. They are either not admitted yet, or still catching up. The caller holds Members.mu.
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

// expectsDrops reports whether this node has just returned to a large cluster that went on without it. More routing tables
// will then follow, because the members report one by one that they had dropped it.
func (mt *Meetings) expectsDrops(t *roster.Table) bool {
	return t.Resume.Bypassed && !mt.m.cfg.Authority.Behind() && len(t.Members) > timing.FewNodes
}

// terms returns this node's record, and the roster.Terms that it sends to the member id.
func (mt *Meetings) terms(id protocol.Member) (roster.Record, roster.Terms) {
	mt.m.mu.Lock()
	defer mt.m.mu.Unlock()
	return mt.m.roster.Self(), mt.m.roster.Terms(id, mt.m.cfg.Slots.EverServed(), mt.m.cfg.Authority.Behind())
}

// met passes another member's record and roster.Terms to the roster, which may then admit it to the table. It returns this
// node's record and Terms for the answer.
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
		// Repeat if this node began to serve its first slot during the update, because mine.Served is then out of date.
		if mt.m.cfg.Slots.EverServed() == mine.Served {
			return self, mine
		}
	}
}

// meetSoon exchanges roster.Terms with a member in the background, and retries until it has answered or is gone.
func (mt *Meetings) meetSoon(id protocol.Member) {
	mt.m.cfg.Tasks.Go(func(ctx context.Context) {
		tasks.Retry(ctx, 10*time.Millisecond, time.Second, func() bool {
			p := mt.m.cfg.Peers.Get(id)
			if p != nil && mt.meetOnce(ctx, p, TellFor) {
				mt.m.pinger.pings(p) // the member may have ignored this node's pings before the meeting
				return true
			}
			return p == nil
		})
	})
}

// meetOnce exchanges roster.Terms with p. It returns false if that has to be repeated, because there was no answer, or
// because this node has served its first slot meanwhile.
func (mt *Meetings) meetOnce(ctx context.Context, p *peers.Peer, timeout time.Duration) bool {
	self, mine := mt.terms(p.ID)
	reply, err := p.Call(ctx, codec.KindMeet, mine.Append(self.Append(nil, mt.m.cfg.Peers.Credentials())), timeout)
	if err != nil {
		return false
	}
	d := codec.NewDecoder(reply)
	rec, theirs, err := mt.saidBy(p.ID, &d)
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

// SendLeaveNotice tells a member that this node has left. Call Steps.Advance(roster.Left) first.
func (mt *Meetings) SendLeaveNotice(ctx context.Context, p *peers.Peer) {
	mt.meetOnce(ctx, p, LeaveNoticeFor)
}

// OnMeet handles a request with another member's roster.Terms, and answers with this node's. A request whose record has
// the state Left is that member's leave notice.
func (mt *Meetings) OnMeet(from protocol.Member, body []byte) ([]byte, error) {
	rec, theirs, err := mt.saidBy(from, new(codec.NewDecoder(body)))
	if err != nil {
		return nil, err
	}
	if rec.State == roster.Left {
		tell := mt.m.news.addLeaveNotice(func(r *roster.Roster, now time.Duration) { r.LeftGracefully(now, &rec) })
		tell()
		return nil, nil
	}
	if p := mt.m.cfg.Peers.Get(from); p != nil {
		// A member that resumes from a pause relies on this answer, so this node must not drop it for that pause afterwards.
		p.NoteAlive()
	}
	self, mine := mt.met(rec, theirs)
	reply := mine.Append(self.Append(nil, mt.m.cfg.Peers.Credentials()))
	return mt.m.awaiting.appendLossReport(reply), nil
}

// saidBy decodes a member's own record and roster.Terms, and checks that the sender has written the record.
func (mt *Meetings) saidBy(from protocol.Member, d *codec.Decoder) (rec roster.Record, theirs roster.Terms, err error) {
	rec, theirs = roster.DecodeRecord(d), roster.DecodeTerms(d)
	if err = d.Err(); err == nil && (rec.ID != from || !mt.m.Believes(&rec)) {
		err = errNotItself
	}
	return rec, theirs, err
}

// OnState handles a one-way message in which a member announces its own record and roster.Terms.
func (mt *Meetings) OnState(from protocol.Member, b []byte) {
	rec, theirs, err := mt.saidBy(from, new(codec.NewDecoder(b)))
	switch {
	case err != nil:
		mt.m.cfg.Peers.NoteMalformed(from, err)
	case rec.State == roster.Active && theirs.Known:
		// This node had dropped the member, which must learn that. The message has no answer, so start a meeting.
		if _, mine := mt.met(rec, theirs); mine.Drops > 0 {
			mt.meetSoon(from)
		}
	default:
		mt.m.news.add(func(r *roster.Roster, now time.Duration) { r.HeardState(now, rec, theirs) })
		mt.m.Update(mt.m.news.tell)
	}
}
