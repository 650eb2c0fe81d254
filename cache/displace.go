package cache

import (
	"fmt"
	"math"
	"sync/atomic"
)

// Near copies are evicted first, so a full store would have none, and would fetch even its hottest keys at each
// read. Therefore they get a share of what loaded values take: they displace them. So do written entries that are
// staged, or in a spare slot.
//
// Only a value that can be loaded again is displaced. Any other one may be a counter or a session, and is evicted
// only when no near copy is left. When it is next in the order, it waits in the
// queue skipped.
//
// Values that nobody reads would then stay for ever, and take the room of the loaded ones. So each time the loaded
// values have turned over, the store looks at the skipped ones. If these take more than the copies may, the copies
// yield: they have no room for a while. If the store is too small even without them, it evicts the skipped values.

const (
	// nearShare is the part of the budget, 1/8, that near copies get at most.
	nearShare = 8
	// loadedPerCopy is how many bytes of displaceable values must be left for each byte of near copies.
	loadedPerCopy = 3
	// maxPassedOver bounds how many records a displacement for near copies looks at.
	maxPassedOver = 64
	// stalledTicks is how long the copies yield if no other entry needs their room.
	stalledTicks = 60
)

// nearCopies is the room that near copies keep in a full store, in bytes. A stale figure makes a worse choice and no other harm.
type nearCopies struct {
	room      atomic.Int64
	displaced atomic.Int64 // since the store has looked at the skipped values

	// Only the sweeper uses the rest.
	yieldTicks int // for how much longer the copies yield
	fewest     int // copies and skipped records, since they have begun to yield
}

// AllowDisplacing says whether the values of a cache for which Config.ByLoader holds can be loaded again, so that
// they may be evicted early. Those of a cache with a reserve never are. It ignores a number that is not below MaxCaches.
func (s *Store) AllowDisplacing(cacheNumber uint32, allowed bool) {
	if cacheNumber < MaxCaches && s.caches.of(cacheNumber).displaceable.Load() != allowed { // hits read that cache line
		s.caches.of(cacheNumber).displaceable.Store(allowed)
	}
}

// AwaitReserves says whether the caller has yet to learn which caches have a reserve or a loader. Meanwhile all
// values for which Config.ByLoader holds are evicted before any other owned entry.
func (s *Store) AwaitReserves(on bool) { s.awaitsReserves.Store(on) }

// isLoaded reports whether a record is an owned value that a loader has stored.
func (s *Store) isLoaded(r *record) bool { return r.kind() == Owned && s.byLoader(r.version) }

// isReloadable reports whether the loss of a record only costs a load.
func (s *shard) isReloadable(r *record) bool {
	allowed := s.store.caches.of(r.cache()).displaceable.Load() || s.store.awaitsReserves.Load()
	return allowed && s.store.byLoader(r.version) && s.reserveOf(r.cache()) < 0 && !r.pinned()
}

// displaceFor tries to make room for more bytes of a new record of that rank, and leaves the near copies their room.
// It may return errBusy, or ErrFull for a staged value that is worth no more than what is left.
func (s *shard) displaceFor(r *record, bytes int64, rank Kind, keep *record) error {
	if s.takeRoom(bytes) || s.store.loadedBytes.Load() == 0 {
		return nil
	}
	room, copies := s.store.near.room.Load(), &s.store.copyBytes[Near]
	if r.kind() == Near {
		room -= bytes
	}
	if room < 0 {
		return nil
	}
	if err := s.dropForms(bytes, s.formsKeptFrom(Near)); err != nil {
		return err
	}
	if copies.Load() > room {
		if err := s.evictKind(bytes, Near, keep, room); err != nil {
			return err
		}
	}
	if err := s.evictLoadedBackups(bytes, keep); err != nil || s.takeRoom(bytes) {
		return err
	}
	switch {
	case r.kind() == Staged && s.isReloadable(r):
		return fmt.Errorf("%w: a staged value that can be loaded again needs %d more bytes", ErrFull, bytes)
	case r.kind() != Near && rank != Owned:
		return s.displaceAny(bytes, keep)
	case r.kind() == Near || copies.Load() > 0:
		return s.displace(bytes, keep, false)
	}
	return nil
}

// displaceAny evicts loaded values until there is room for more bytes, or none is left. It may return errBusy.
func (s *shard) displaceAny(bytes int64, keep *record) error {
	if err := s.evictLoadedBackups(bytes, keep); err != nil {
		return err
	}
	return s.displace(bytes, keep, true)
}

// displace is evictKind for the owned records that can be loaded again. Unless it insists, it evicts none that was
// read since it last moved, and gives up soon.
func (s *shard) displace(bytes int64, keep *record, insists bool) error {
	var spent shardSet // have no record to look at
	from := s
	passed := 0
	for (insists || passed < maxPassedOver) && s.store.loadedBytes.Load() > 0 && !s.takeRoom(bytes) {
		from = s.store.nextToEvict(lane(Owned), from, &spent)
		if from == nil {
			return nil
		}
		if !s.lockOther(from) {
			return errBusy
		}
		k := &from.kinds[Owned]
		r := from.nextUnprotected(Owned, keep, k.next)
		if r == nil {
			from.skipRound(Owned, &spent)
			continue
		}
		from.advanceStride(lane(Owned), k.inLineWith(r))
		passed++
		switch end := from.ended(r); {
		case r.touched() && end == live && passed <= maxPassedOver:
			k.promote(r)
		case !from.isReloadable(r) && end != expired:
			k.move(skipped, r)
		default:
			s.store.near.displaced.Add(r.cost())
			s.evictLoaded(from, r)
			passed = 0
		}
	}
	return nil
}

// evictLoaded evicts a loaded value of a shard early.
func (s *shard) evictLoaded(from *shard, r *record) {
	s.store.noteEviction(Near) // and not Owned, or decoded forms would evict any owned record
	from.evict(r)
	s.takeSpare(from)
}

// limitNearCopies is called at each tick of the sweeper.
func (s *Store) limitNearCopies() {
	h, loaded := &s.near, s.caches.displaceableBytes()
	room := min(s.budget/nearShare, loaded/loadedPerCopy)
	if h.displaced.Load() > loaded {
		h.displaced.Store(0)
		if s.unreadSkippedBytes() > room {
			h.yieldTicks, h.fewest = stalledTicks, math.MaxInt
		}
	}
	if h.yieldTicks > 0 {
		room = 0
		s.noteYield()
	}
	h.room.Store(room)
}

func (s *Store) unreadSkippedBytes() (bytes int64) {
	for i := range s.shards {
		sh := s.lock(uint64(i))
		sh.lookThrough(skipped, func(r *record) {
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
	switch h := &s.near; {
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
	for state := range c.all {
		if state.displaceable.Load() {
			bytes += state.loadedBytes.Load()
		}
	}
	return bytes
}
