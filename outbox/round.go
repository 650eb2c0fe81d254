package outbox

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

var (
	errEvicted     = errors.New("outbox: this follower's registration has lapsed")
	errLostCommits = errors.New("outbox: the server has crashed, or another has become the primary")
)

// runRound reads the records, and applies them if this follower is its cluster's active one or a call of Wait is waiting.
// The package comment explains the order of its steps.
func (f *Follower) runRound(ctx context.Context, renew, awaited bool) error {
	if renew {
		if time.Since(f.loop.confirmed) >= 2*renewEvery { // a recently confirmed registration is renewed by this round's confirm instead
			if err := f.store.register(ctx, expireAfter); err != nil {
				return err
			}
		}
		f.loop.renewed = time.Now()
	}
	var records map[string][]record
	reads := awaited || !f.loop.isSpare && f.loop.pace.allowsRead(!f.loop.stats.Working)
	if reads {
		var err error
		records, err = f.readRecords(ctx)
		if err != nil {
			return err
		}
	}
	if f.loop.isIdle && len(records) == 0 && !renew && !awaited {
		return nil // there is nothing to delete, so the registrations can wait for the next renewal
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
	if self.Timeline != f.loop.found.timeline || self.Uptime != f.loop.found.uptime {
		f.loop.inspected = time.Time{}
		return errLostCommits // the next round inspects the catalog, which has the caches cleared
	}
	if !self.Confirmed && self.ID != f.loop.postponing {
		if err := f.catchUp(ctx, self); err != nil {
			return err
		}
	}
	if len(f.loop.postponed) > 0 && !f.peers.isAlone() {
		if err := f.catchUpAfterMeeting(ctx, self); err != nil {
			return err
		}
	}
	f.loop.isIdle = reads && len(records) == 0
	f.loop.pace.followers = len(followers)
	f.loop.restored = false
	f.peers.forgetChanges(f.loop.epoch)
	f.loop.stats.Working = !f.othersWork(ctx, followers[:rank])
	f.loop.isSpare = !f.loop.stats.Working && countHealthy(followers[:rank]) >= maxReady
	if f.loop.isSpare && !reads { // a spare follower reads no records, so reset the figures that would go stale
		f.loop.stats.OldestRecord, f.loop.stats.Outside, f.loop.stats.Unfollowed = 0, 0, 0
		f.loop.unapplied = nil
	}
	if reads {
		f.loop.stats.Outside, f.loop.unapplied = 0, nil
		if len(records) == 0 {
			f.loop.applied, f.loop.provisional = nil, nil
		} else if f.loop.stats.Working || awaited {
			f.loop.unapplied = f.consume(ctx, records, followers)
		}
	}
	if f.loop.unapplied != nil || !renew || f.loop.isSpare || len(f.loop.postponed) > 0 {
		return f.loop.unapplied
	}
	if err := f.store.confirm(ctx, self.ID); err != nil {
		return err
	}
	f.loop.confirmed = f.loop.renewed
	return nil
}

// readRecords returns the records of the follower's caches, by cache. If a backlog does not fit into one read, it compacts
// once and reads again. A list that still has more than maxBacklog records is incomplete, so its cache must be cleared.
func (f *Follower) readRecords(ctx context.Context) (map[string][]record, error) {
	for compacted := false; ; compacted = true {
		records, overhead, err := f.store.records(ctx)
		if err != nil {
			return nil, err
		}
		f.loop.pace.noteRead(overhead)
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
		if overflowing == "" || compacted {
			return byCache, nil
		}
		if err := f.store.compact(ctx, overflowing); err != nil {
			return nil, err
		}
	}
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

func countHealthy(followers []registration) (count int) {
	for _, r := range followers {
		if r.Healthy {
			count++
		}
	}
	return count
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
