package lifecycle

import (
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/base/tasks"
)

// A node with another secret or cluster name refuses this one, and neither knows which of them is wrong. No node starts
// a cluster beside a refuser, because a logout in one cluster would not reach the other. A refuser cannot prove anything,
// so only time tells whether it serves:
//
//   - A starting node without a majority fails after JoinWait.
//   - A starting majority waits for that. It fails too if a refuser has lasted for JoinWait and failsAfter.
//   - So a refuser that has lasted for JoinWait and servesAfter serves, unless a seed that hangs or a failed lookup holds
//     up its start. Such a refuser makes a lone member unready.
//   - So does any that it meets within newFor of starting alone, because it may only have found the others late.
const (
	failsAfter  = 3 * time.Second
	servesAfter = failsAfter + 5*time.Second // a silent seed delays a search by 3 s, and closing takes up to 1.5 s
	newFor      = 5 * time.Second

	// recheckEvery lets a node notice soon that refusers have come or gone, or that they last.
	recheckEvery = time.Second
)

// mayOutlastRefusers reports whether the nodes that agree with this one are a majority, and no refuser seems to serve.
func (j *Joiner) mayOutlastRefusers() bool {
	refusers := make(map[uint64]bool) // a process may have several addresses
	for _, s := range j.cfg.Members.Gossip().Seeds() {
		if s.RefusedFor >= j.cfg.JoinWait+failsAfter {
			return false
		}
		if s.Refused() {
			refusers[s.Refuser] = true
		}
	}
	return 1+len(j.cfg.Members.Others()) > len(refusers)
}

// believes reports whether a seed's refusal makes this node unready while it is alone.
func (j *Joiner) believes(s gossip.Seed) bool {
	firstRefusal := s.At.Add(-s.RefusedFor)
	if until := j.newUntil.Load(); until != nil && s.Refused() && firstRefusal.Before(*until) {
		return true
	}
	return s.RefusedFor-servesAfter >= j.cfg.JoinWait // a sum may overflow
}

// searchWhileNew is for a node that starts alone. The usual pauses between two searches would soon outlast newFor.
func (j *Joiner) searchWhileNew() {
	until := time.Now().Add(newFor)
	j.newUntil.Store(&until)
	j.cfg.Tasks.Go(func(ctx context.Context) { // ends at that time, or with a second member
		for ctx.Err() == nil && time.Now().Before(until) && j.cfg.Members.Active() <= 1 {
			j.cfg.Members.Gossip().Search()
			tasks.Sleep(ctx, recheckEvery)
		}
	})
}

// searchForLateStarters keeps a misconfigured node from starting a cluster only because it was a moment ahead of the
// others. A node that is refused already does not search, or the later one of a tie would see the other fail, and win.
func (j *Joiner) searchForLateStarters() {
	if refused, _ := j.askedSeeds(); !refused {
		j.cfg.Members.Gossip().Search()
	}
}

// allAbsentSince reports whether each seed was found absent after a time. A silent seed holds up the next search, so
// the outcomes of the others may be seconds old.
func (j *Joiner) allAbsentSince(since time.Time) bool {
	return !slices.ContainsFunc(j.cfg.Members.Gossip().Seeds(), func(s gossip.Seed) bool {
		isStale := s.Addr != "" && !s.Self && s.At.Before(since)
		return isStale || !isAbsent(s)
	})
}
