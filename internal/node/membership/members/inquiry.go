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

// When a member has gone while this node could not observe it, the roster starts an inquiry to learn whether it left or
// failed. This file sends the requests. The roster repeats those that fail, and decides when the inquiry ends.

// The pauses before a failed request to a member, or a failed lookup of the seeds, is reported and so repeated.
const (
	questionPause = 50 * time.Millisecond
	lookupPause   = 500 * time.Millisecond
)

// inquireOf exchanges member lists and roster.Terms with a member in the background, and tells the roster whether it answered.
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

// lookUpJoin resolves Join again and contacts the addresses that belong to no member, in the background. Then it tells the
// roster whether it could try them all.
func (dt *detector) lookUpJoin(round uint64) {
	dt.m.cfg.Tasks.Go(func(ctx context.Context) {
		known := slices.DeleteFunc(Query(dt.m, (*roster.Roster).Others), func(o roster.Record) bool { return !o.InTable() })
		isKnown := func(addr string) bool {
			return slices.ContainsFunc(known, func(o roster.Record) bool { return o.Gossip == addr })
		}
		complete := dt.m.gossip.Load().TrySeeds(isKnown)
		// Read gossip's members now, because its events may arrive only after the inquiry has ended.
		for _, member := range dt.m.gossip.Load().Members() {
			dt.m.hear(gossip.Event{Kind: gossip.Updated, Member: member})
		}
		if !complete {
			tasks.Sleep(ctx, lookupPause)
		}
		dt.m.Update(func(r *roster.Roster, _ time.Duration) { r.Inquiry.LookedUp(round, complete) })
	})
}
