package outbox

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

var errEvicted = errors.New("outbox: this follower's registration has lapsed")

// runRound reads the records, and applies them if this follower is at work or a call waits.
// The package comment explains the order of its steps.
func (f *Follower) runRound(ctx context.Context, renew, awaited bool) error {
	if renew {
		if err := f.store.register(ctx, expireAfter); err != nil {
			return err
		}
		f.loop.renewed = time.Now()
	}
	records, err := f.readRecords(ctx)
	if err != nil {
		return err
	}
	followers, err := f.store.registrations(ctx)
	if err != nil {
		return err
	}
	rank := slices.IndexFunc(followers, func(r registration) bool { return r.Follower == f.peers.follower })
	if rank < 0 {
		return errEvicted // the next renewal registers it again
	}
	self := followers[rank]
	if !self.Confirmed {
		if err := f.catchUp(ctx, self); err != nil {
			return err
		}
	}
	f.loop.restored = false
	f.peers.forgetChanges(f.loop.epoch)
	f.loop.stats.Working = !f.othersWork(ctx, followers[:rank])
	f.loop.stats.Outside = 0
	if len(records) == 0 {
		f.loop.applied = nil
	} else if f.loop.stats.Working || awaited {
		err = f.consume(ctx, records, followers)
	}
	if err != nil || !renew {
		return err
	}
	return f.store.confirm(ctx, self.ID)
}

// readRecords returns all records of the follower's caches, by cache. It compacts them until they fit into one read.
func (f *Follower) readRecords(ctx context.Context) (map[string][]record, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	for {
		records, err := f.store.records(ctx)
		if err != nil {
			return nil, err
		}
		byCache := make(map[string][]record)
		overflowing := ""
		f.loop.stats.OldestRecord = 0
		for _, r := range records {
			f.loop.stats.OldestRecord = max(f.loop.stats.OldestRecord, r.Age)
			byCache[r.Cache] = append(byCache[r.Cache], r)
			if len(byCache[r.Cache]) > maxBacklog {
				overflowing = r.Cache
			}
		}
		if overflowing == "" {
			return byCache, nil
		}
		if err := f.store.compact(ctx, overflowing); err != nil {
			return nil, err
		}
	}
}

// catchUp clears the caches that have no witness, and confirms a new registration. A member that could be a witness
// gets some time to answer, because views differ for a moment after a join or a pause.
func (f *Follower) catchUp(ctx context.Context, self registration) error {
	doubtful := maps.Clone(f.caches)
	for begun := time.Now(); time.Since(begun) < witnessWait; time.Sleep(pollEvery) {
		followers, err := f.store.registrations(ctx)
		if err != nil {
			return err
		}
		followers = slices.DeleteFunc(followers, func(r registration) bool { return !r.Confirmed })
		views := f.peers.survey(ctx, followers...)
		for _, other := range followers {
			isPredecessor := f.loop.restored && other.Node == self.Node
			if isPredecessor || views[other.ID] != "" && f.peers.hasStayed(other.Node) {
				other.strikeFrom(doubtful)
			}
		}
		mayAnswer := func(r registration) bool { return r.followsAny(doubtful) && f.peers.hasStayed(r.Node) }
		if !slices.ContainsFunc(followers, mayAnswer) {
			break
		}
	}
	for name := range doubtful {
		f.log.Info("outbox: clearing a cache, because this cluster may have missed changes", "cache", name)
		if err := f.clearCache(ctx, name); err != nil {
			return err
		}
	}
	return f.store.confirm(ctx, self.ID)
}

// othersWork reports whether each cache has an older, healthy follower in this cluster.
func (f *Follower) othersWork(ctx context.Context, older []registration) bool {
	unserved := maps.Clone(f.caches)
	for _, other := range older {
		if other.Healthy && other.followsAny(unserved) && f.peers.reaches(ctx, other) {
			other.strikeFrom(unserved)
		}
	}
	return len(unserved) == 0
}

func (r registration) followsAny(caches map[string]Cache) bool {
	return slices.ContainsFunc(r.Caches, func(name string) bool { return caches[name] != nil })
}

// strikeFrom takes the follower's caches out of a set.
func (r registration) strikeFrom(caches map[string]Cache) {
	for _, name := range r.Caches {
		delete(caches, name)
	}
}
