package outbox

import (
	"context"
	"maps"
	"slices"
	"time"
)

// catchUp confirms a new registration, after clearing the caches that may have missed changes. A cache is spared if it has
// a witness: a confirmed follower that has stayed in this cluster, or the process whose data directory this node restored.
func (f *Follower) catchUp(ctx context.Context, self registration) error {
	isPredecessor := func(r registration) bool { return f.loop.restored && r.Node == self.Node }
	hasStayed := func(r registration) bool { return f.peers.hasStayed(r.Node) }
	doubtful := maps.Clone(f.caches)
	followers, err := f.strikeWitnessed(ctx, doubtful, hasStayed, isPredecessor)
	if err != nil {
		return err
	}
	// A lone node's Clear would also empty the cluster that it joins later. So postpone the Clear of a cache that this
	// node has never used, if an older follower elsewhere follows that cache.
	for name, cache := range doubtful {
		runsElsewhere := func(r registration) bool { return r.precedes(self) && slices.Contains(r.Caches, name) }
		if slices.ContainsFunc(followers, runsElsewhere) && f.peers.hasNeverUsed(name) && f.peers.isAlone() {
			f.loop.postponed[name] = cache
			delete(doubtful, name)
		}
	}
	if err := f.clearDoubtful(ctx, self, doubtful); err != nil {
		return err
	}
	if len(f.loop.postponed) > 0 { // stay unconfirmed, so that no other follower skips a Clear because of this one
		f.loop.postponing = self.ID
		return nil
	}
	return f.store.confirm(ctx, self.ID)
}

// catchUpAfterMeeting runs when a lone node has met another. It does the postponed Clears, except for the caches that an
// older, confirmed follower in the cluster follows, and then confirms the registration.
func (f *Follower) catchUpAfterMeeting(ctx context.Context, self registration) error {
	isOlder := func(r registration) bool { return r.precedes(self) }
	if _, err := f.strikeWitnessed(ctx, f.loop.postponed, isOlder, func(registration) bool { return false }); err != nil {
		return err
	}
	if err := f.clearDoubtful(ctx, self, f.loop.postponed); err != nil {
		return err
	}
	if err := f.store.confirm(ctx, self.ID); err != nil { // a later round confirms it, without catching up again
		return err
	}
	f.loop.postponing = 0
	return nil
}

func (r registration) precedes(other registration) bool { return r.ID < other.ID && !r.Expired }

// strikeWitnessed removes from doubtful the caches that need no Clear, and returns the confirmed registrations. A cache needs
// none if a confirmed predecessor followed it, or a confirmed candidate follows it and sees the same members as this node.
// Candidates get witnessWait to agree, because views differ for a moment after a join or a pause.
func (f *Follower) strikeWitnessed(ctx context.Context, doubtful map[string]Cache, isCandidate, isPredecessor func(registration) bool) ([]registration, error) {
	for begun := time.Now(); ; time.Sleep(pollEvery) {
		followers, err := f.store.registrations(ctx)
		if err != nil {
			return nil, err
		}
		followers = slices.DeleteFunc(followers, func(r registration) bool { return !r.Confirmed })
		views := f.peers.survey(ctx, followers...)
		for _, other := range followers {
			if isPredecessor(other) || views[other.ID] != "" && isCandidate(other) {
				other.strikeFrom(doubtful)
			}
		}
		mayAnswer := func(r registration) bool { return r.followsAny(doubtful) && isCandidate(r) }
		if !slices.ContainsFunc(followers, mayAnswer) || time.Since(begun) >= witnessWait {
			return followers, nil
		}
	}
}

// clearing says which shared caches were cleared for a registration, and at which count of membership changes.
type clearing struct {
	registration int64
	epoch        uint64
	caches       string
}

// clearDoubtful clears the caches that may have missed changes. It also clears all local caches, and the shared ones that
// come later in Follow's order, because they may have loaded stale values from the former.
func (f *Follower) clearDoubtful(ctx context.Context, self registration, doubtful map[string]Cache) error {
	if len(doubtful) == 0 {
		return nil
	}
	f.log.Info("outbox: clearing caches, because this cluster may have missed changes", "caches", slices.Sorted(maps.Keys(doubtful)))
	local := make(map[string][]record)
	var shared []string
	for _, name := range f.order {
		cache := f.caches[name]
		if localOf(cache) != nil {
			local[name] = []record{{Kind: kindAll}}
			continue
		}
		staysPostponed := f.loop.postponed[name] != nil && f.peers.hasNeverUsed(name)
		if doubtful[name] != nil || len(shared) > 0 && !staysPostponed {
			shared = append(shared, name)
		}
	}
	if due := (clearing{self.ID, f.loop.epoch, jsonText(shared)}); due != f.loop.cleared {
		for _, name := range shared {
			if err := f.clearCache(ctx, name); err != nil {
				return err
			}
		}
		f.loop.cleared = due
	}
	if err := f.removeLocal(ctx, local); err != nil {
		return err
	}
	for name := range doubtful {
		delete(f.loop.postponed, name)
	}
	return nil
}
