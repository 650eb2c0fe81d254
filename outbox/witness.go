package outbox

import (
	"context"
	"maps"
	"slices"
	"time"
)

// catchUp clears the caches that have no witness, and confirms a new registration.
func (f *Follower) catchUp(ctx context.Context, self registration) error {
	isPredecessor := func(r registration) bool { return f.loop.restored && r.Node == self.Node }
	hasStayed := func(r registration) bool { return f.peers.hasStayed(r.Node) }
	doubtful := maps.Clone(f.caches)
	followers, err := f.strikeWitnessed(ctx, doubtful, hasStayed, isPredecessor)
	if err != nil {
		return err
	}
	// A Clear of a lone node reaches the cluster that it joins later. So it waits, if there is such a cluster and nothing to clear.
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
	if len(f.loop.postponed) > 0 { // it must be nobody's witness yet
		f.loop.postponing = self.ID
		return nil
	}
	return f.store.confirm(ctx, self.ID)
}

// catchUpAfterMeeting makes up for the postponed Clears, unless the node has met a follower that is older than this one.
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

// strikeWitnessed takes the caches that have a witness out of a set, and returns the confirmed registrations. A candidate
// must answer with this node's view. It gets some time for that, because views differ for a moment after a join or a pause.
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

// clearing says which shared caches were cleared for a registration, and among which members.
type clearing struct {
	registration int64
	epoch        uint64
	caches       string
}

// clearDoubtful also clears the later shared caches and all local ones, because they may have loaded from a doubtful one.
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
