package members

import (
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// The roster inquires into a departure that this node has not witnessed. This file asks its questions. The roster
// repeats one that has failed, and decides when the inquiry ends.

// The pauses after a question and after a lookup that have failed.
const (
	questionPause = 50 * time.Millisecond
	lookupPause   = 500 * time.Millisecond
)

// inquireOf asks a member for all that it knows, and for its terms. The goroutine ends with the answers.
func (dt *detector) inquireOf(id protocol.Member, round uint64) {
	dt.m.cfg.Tasks.Go(func(ctx context.Context) {
		p := dt.m.cfg.Peers.Get(id)
		answered := p != nil && dt.m.Exchange(ctx, p) == nil && dt.m.meetings.meetOnce(ctx, p, TellFor)
		if !answered {
			tasks.Sleep(ctx, dt.m.View().scaled(questionPause))
		}
		dt.m.Update(func(r *roster.Roster, _ time.Duration) { r.Inquiry.Asked(id, round, answered) })
	})
}

// lookUpJoin tries the addresses to which Join leads now, except those of members. The goroutine ends when all are tried.
func (dt *detector) lookUpJoin(round uint64) {
	dt.m.cfg.Tasks.Go(func(ctx context.Context) {
		known := slices.DeleteFunc(Query(dt.m, (*roster.Roster).Others), func(o roster.Record) bool { return !o.InTable() })
		isKnown := func(addr string) bool {
			return slices.ContainsFunc(known, func(o roster.Record) bool { return o.Gossip == addr })
		}
		complete := dt.m.gossip.Load().TrySeeds(isKnown)
		for _, member := range dt.m.gossip.Load().Members() { // gossip's own events may come after the end of the inquiry
			dt.m.hear(gossip.Event{Kind: gossip.Updated, Member: member})
		}
		if !complete {
			tasks.Sleep(ctx, lookupPause)
		}
		dt.m.Update(func(r *roster.Roster, _ time.Duration) { r.Inquiry.LookedUp(round, complete) })
	})
}
