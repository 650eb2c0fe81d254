package cache

import (
	"math"
	"sync/atomic"
)

// Near copies are evicted first, so a full store would have none, and would fetch even its hottest keys at each
// read. Therefore hot copies get some room that they take from owned values: they displace them.
//
// A copy is hot if the same value is fetched again and again. Each such fetch adds to the room of the copies, and
// each copy that is no longer read takes from it. Which copies are in that room is left to their order of eviction.
//
// Only a value that can be loaded again is displaced. Any other one may be a counter or a session, and is evicted
// only when no near copy is left, as in a store without hot copies. When it is next in the order, it waits in the
// queue skipped.
//
// Values that nobody reads would then stay for ever, and take the room of the loaded ones. So each time the loaded
// values have turned over, the store looks at the skipped ones. If these take more than the copies may, the copies
// yield: they have no room for a while. If the store is too small even without them, it evicts the skipped values.

const (
	// hotShare is the part of the budget, 1/8, that hot copies get at most.
	hotShare = 8
	// loadedPerCopy is how many bytes of displaceable values must be left for each byte of hot copies.
	loadedPerCopy = 3
	// hotFetches is how often a value must be fetched, before other values have filled the copies' share once.
	// Two fetches happen by chance, even if no key is hotter than the others.
	hotFetches = 3
	// maxPassedOver bounds how many records one displacement looks at.
	maxPassedOver = 64
	// stalledTicks is how long the copies yield if no other entry needs their room.
	stalledTicks = 60
)

// hotCopies is the room that near copies keep in a full store, in bytes. A stale figure makes a worse choice and no other harm.
type hotCopies struct {
	room      atomic.Int64
	limit     atomic.Int64 // of room
	displaced atomic.Int64 // since the store has looked at the skipped values

	// Only the sweeper uses the rest.
	yieldTicks int // for how much longer the copies yield
	fewest     int // copies and skipped records, since they have begun to yield
}

// fetches counts how often a shard's near copies were fetched lately. The shard's lock guards it.
type fetches struct {
	counts map[uint64]uint8 // by a hash of key and version
	bytes  int64            // of these copies
}

// AllowDisplacing says whether hot near copies may displace the values of a cache for which Config.ByLoader
// holds. They never displace one of a cache with a reserve. It ignores a number that is not below MaxCaches.
func (s *Store) AllowDisplacing(cacheNumber uint32, allowed bool) {
	if cacheNumber < MaxCaches && s.caches.of(cacheNumber).displaceable.Load() != allowed { // hits read that cache line
		s.caches.of(cacheNumber).displaceable.Store(allowed)
	}
}

// isLoaded reports whether a record is an owned value that a loader has stored.
func (s *Store) isLoaded(r *record) bool {
	return r.kind() == Owned && s.byLoader != nil && s.byLoader(r.version)
}

// mayDisplace reports whether an owned record may go while near copies stay.
func (s *shard) mayDisplace(r *record) bool {
	allowed := s.store.caches.of(r.cache()).displaceable.Load() && s.reserveOf(r.cache()) < 0
	return allowed && s.store.isLoaded(r) || s.ended(r) == expired
}

// noteFetch notes a near copy that is about to be stored. If it is hot and finds no free memory, the copies get room for it.
func (s *Store) noteFetch(ref *Ref, e *Entry) {
	cost, limit := costOf(len(ref.Key), len(e.Value)), s.hot.limit.Load()
	if limit == 0 || s.free.Load() >= cost {
		return
	}
	sh := s.lock(ref.Hash)
	defer sh.unlock()
	f, id := &sh.fetches, ref.Hash^mix(e.Version)
	count := f.counts[id]
	if count == 0 {
		if f.counts == nil || f.bytes >= s.budget/hotShare/int64(len(s.shards)) {
			*f = fetches{counts: make(map[uint64]uint8)}
		}
		f.bytes += cost
	}
	count = min(count+1, hotFetches)
	f.counts[id] = count
	if count == hotFetches && s.hot.room.Load()+cost <= limit {
		s.hot.room.Add(cost)
	}
}

// hotRoom returns the room that near copies keep now. The entries of spare slots matter more, and displace nothing.
func (s *Store) hotRoom() int64 {
	if s.spares.bytes.Load() > 0 {
		return 0
	}
	return s.hot.room.Load()
}

// hasHotRoom reports whether the room of the hot copies has that many bytes left.
func (s *Store) hasHotRoom(bytes int64) bool {
	return s.copyBytes[Near].Load()+bytes <= s.hotRoom()
}

// makeRoomFor is makeRoom for a new record of that rank. It first tries to leave the hot copies their room.
func (s *shard) makeRoomFor(r *record, bytes int64, rank Kind, keep *record) error {
	mayDisplace := rank == Owned || r.kind() == Near
	if mayDisplace && !s.takeRoom(bytes) {
		if err := s.freeBesideHotCopies(bytes, rank, keep); err != nil {
			return err
		}
	}
	return s.makeRoom(bytes, rank, keep)
}

// freeBesideHotCopies tries to make room for more bytes, and leaves the near copies their room. It may return errBusy.
func (s *shard) freeBesideHotCopies(bytes int64, forKind Kind, keep *record) error {
	room := s.store.hotRoom()
	if room <= 0 {
		return nil
	}
	if forKind == Near {
		room -= bytes
	}
	if err := s.dropForms(bytes, s.formsKeptFrom(Near)); err != nil {
		return err
	}
	if err := s.evictKind(bytes, Near, keep, room); err != nil || s.store.copyBytes[Near].Load() > room {
		return err
	}
	return s.displace(bytes, keep)
}

// displace is evictKind for the owned records that may be displaced. It evicts none that was read since it last moved.
func (s *shard) displace(bytes int64, keep *record) error {
	var spent shardSet // have no record to look at
	from := s
	for passed := 0; passed < maxPassedOver && !s.takeRoom(bytes); {
		from = s.store.nextInTurn(lane(Owned), from, &spent)
		if from == nil {
			return nil
		}
		if !s.lockOther(from) {
			return errBusy
		}
		k := &from.kinds[Owned]
		r := from.nextUnprotected(Owned, keep, k.next)
		if r == nil {
			from.skipTurn(Owned, &spent)
			continue
		}
		from.tookTurn(lane(Owned), k.inLineWith(r))
		passed++
		switch {
		case r.touched() && from.ended(r) == live:
			k.promote(r)
		case !from.mayDisplace(r):
			k.move(skipped, r)
		default:
			s.store.noteEviction(Near) // and not Owned, or decoded forms would evict any owned record
			s.store.hot.displaced.Add(r.cost())
			from.evict(r)
			from.ageCopies(keep)
			s.takeSpare(from)
			passed = 0
		}
	}
	return nil
}

// ageCopies follows each displacement, and lets the near copies go through their queues about as fast as the
// owned records. A copy that was not read in that time is evicted, and its room is lost.
func (s *shard) ageCopies(keep *record) {
	s.displaced++
	if s.displaced%hotShare != 0 {
		return
	}
	k := &s.kinds[Near]
	switch r := k.next(keep); {
	case r == nil:
	case r.touched() && s.ended(r) == live:
		k.promote(r)
	default:
		s.store.hot.room.Add(-r.cost())
		s.evict(r)
	}
}

// limitHotCopies is called at each tick of the sweeper.
func (s *Store) limitHotCopies() {
	h, loaded := &s.hot, s.caches.displaceableBytes()
	limit := min(s.budget/hotShare, loaded/loadedPerCopy)
	if h.displaced.Load() > loaded {
		h.displaced.Store(0)
		if s.unreadSkippedBytes() > limit {
			h.yieldTicks, h.fewest = stalledTicks, math.MaxInt
		}
	}
	if h.yieldTicks > 0 {
		limit = 0
		s.noteYield()
	}
	h.limit.Store(limit)
	h.room.Store(max(min(h.room.Load(), limit, s.copyBytes[Near].Load()), 0))
}

func (s *Store) unreadSkippedBytes() (bytes int64) {
	for i := range s.shards {
		sh := s.lock(uint64(i))
		sh.kinds[Owned].eachIn(skipped, func(r *record) {
			if !r.touched() {
				bytes += r.cost()
			}
		})
		sh.unlock()
	}
	return bytes
}

// noteYield lets the copies yield for as long as they or the skipped records become fewer, until none is skipped.
func (s *Store) noteYield() {
	copies, waiting := 0, 0
	for i := range s.shards {
		sh := s.lock(uint64(i))
		copies += sh.kinds[Near].Entries
		waiting += sh.kinds[Owned].lens[skipped]
		sh.unlock()
	}
	switch h := &s.hot; {
	case waiting == 0:
		h.yieldTicks = 0
	case copies+waiting < h.fewest:
		h.yieldTicks, h.fewest = stalledTicks, copies+waiting
	default:
		h.yieldTicks--
	}
}

// displaceableBytes sums up the loaded values of the caches that allow displacing.
func (c *caches) displaceableBytes() (bytes int64) {
	for i := range c {
		page := c[i].Load()
		for j := 0; page != nil && j < pageLen; j++ {
			if page[j].displaceable.Load() {
				bytes += page[j].loadedBytes.Load()
			}
		}
	}
	return bytes
}
