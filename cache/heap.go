package cache

// A byte on the heap takes about three bytes of the process, and a cold one little more than one. So hot records
// and decoded forms have a limit, which falls as the budget fills: the free budget pays for the collector's share.
// All records are hot until they and their forms take two fifths of the budget. In a full store, about a twentieth may be.
//
// The upper end of the limit is a margin for records that are read. Beyond the rest, new records are cold, and the
// sweeper freezes those that nobody has read since it last came by. A cold record that is read often becomes hot, and
// a hand makes room for it, as in CLOCK. So a record stays hot for as long as it is read between two turns of the hand.

const (
	// marginShare is the part of the budget, 1/32, that the margin takes. A full store has half as much below it.
	marginShare = 32
	// readsPerThaw is after how many reads a cold record becomes hot on average, if the heap has little room.
	readsPerThaw = 8
	// A call moves the hand by handSteps at most, and by one more for every bytesPerStep of its record.
	handSteps    = 64
	bytesPerStep = 32
)

// heat is what a shard knows about its hot records.
type heat struct {
	counted   int64  // its part of Store.hotBytes
	coldReads uint64 // since New
	// The hand goes through the elements of all queues.
	handKind    Kind
	handElement uint32
}

// hotBytes returns what the shard's hot records and forms cost.
func (s *shard) hotBytes() int64 {
	tombstones := s.kinds[Owned].tombstones + s.kinds[Staged].tombstones
	return s.bytes() - s.cold.bytes - int64(tombstones)*tombstoneBytes
}

// countHotBytes ends a call.
func (s *shard) countHotBytes() {
	if more := s.hotBytes() - s.heat.counted; more != 0 {
		s.heat.counted += more
		s.store.hotBytes.Add(more)
	}
}

func (s *Store) margin() int64 { return s.budget / marginShare }

// heapRoom returns by how many bytes the heap is below its limit.
func (s *Store) heapRoom() int64 {
	return s.margin()/2*3 + max(s.free.Load(), 0)/3*2 - s.hotBytes.Load()
}

// heapRoom includes what the present call has changed.
func (s *shard) heapRoom() int64 { return s.store.heapRoom() + s.heat.counted - s.hotBytes() }

// beginsHot reports whether a new record of that cost gets a place on the heap. old is the one that it replaces, or nil.
func (s *shard) beginsHot(old *record, cost int64) bool {
	room, margin := s.heapRoom()-cost, s.store.margin()
	if old == nil || old.isCold() {
		return room >= margin
	}
	room += old.cost()
	return room >= margin || old.wasRead() && room >= -margin
}

// noteRead counts a use of a record, and returns it. If it was cold, it may be hot now.
func (s *shard) noteRead(r *record) *record {
	r.touch()
	if !r.isCold() {
		return r
	}
	s.heat.coldReads++
	isDrawn := mix(s.heat.coldReads)%readsPerThaw == 0
	if s.heapRoom() >= s.store.margin() || isDrawn && s.makeHeapRoom(r) {
		return s.thaw(r)
	}
	return r
}

// makeHeapRoom moves the hand while the heap is beyond its limit, and reports whether r may be hot. The size of a
// record bounds the work. It may freeze any record, so the call must not use a hot one afterwards.
func (s *shard) makeHeapRoom(r *record) bool {
	if s.heapRoom() >= 0 {
		return true
	}
	elements := s.kinds[Owned].elements() + s.kinds[Near].elements() + s.kinds[Staged].elements()
	steps := min(handSteps+r.valueLen()/bytesPerStep, elements) // so the hand meets no record twice
	for ; steps > 0 && s.heapRoom() < 0; steps-- {
		s.moveHand()
	}
	return s.heapRoom() >= 0 || s.hasFewHot(r)
}

// hasFewHot reports whether the shard's hot records would take less than its part of the margin, if all were like r. Then r
// may be hot beyond the limit. Otherwise a few large values that are read often would keep all others cold.
func (s *shard) hasFewHot(r *record) bool {
	hot := -s.cold.count
	for kind := range AllKinds.each {
		for _, count := range s.kinds[kind].lens {
			hot += count
		}
	}
	return int64(hot+1)*r.cost() <= s.store.margin()/int64(len(s.store.shards))
}

// moveHand moves the hand to the next element. There must be one.
func (s *shard) moveHand() {
	h := &s.heat
	h.handElement++
	for int(h.handElement) >= s.kinds[h.handKind].elements() {
		h.handKind = (h.handKind + 1) % kindCount
		h.handElement = 0
	}
	if hash := s.kinds[h.handKind].at(h.handElement).hash; hash != 0 { // as in an unused element
		s.hotWithHash(h.handKind, hash, s.freezeUnread)
	}
}

// freezeUnread freezes a hot record, unless it was read since the last such call.
func (s *shard) freezeUnread(r *record) {
	if r.wasRead() {
		r.forgetRead()
	} else {
		s.freeze(r)
	}
}

// sweepHeap is the sweeper's part for a slot.
func (s *shard) sweepHeap(slot int) {
	if s.heapRoom() < s.store.margin() {
		for kind := range AllKinds.each {
			s.eachHot(slot, kind, s.freezeUnread)
		}
	}
	s.cold.log.Tidy()
}
