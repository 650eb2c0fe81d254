package cache

// A byte on Go's heap costs the process about three bytes of memory, and a cold (off-heap) byte little more than one. So
// hot records and decoded values have a limit, which falls as the budget fills: the unused budget covers the garbage
// collector's overhead. All records are hot until they and their decoded values take two fifths of the budget. In a full
// store, about a twentieth of the budget may be hot.
//
// The top part of the limit, the margin, is kept for records that are read. Once only the margin is left, new records
// start cold, and the sweeper makes those cold that nobody has read since its last pass. A cold record that is read often
// becomes hot, and a CLOCK hand makes room for it. So a record stays hot as long as it is read once in each revolution.

const (
	// marginShare: 1/marginShare of the budget is heap space that only records that are being read may use.
	marginShare = 32
	// readsPerThaw is after how many reads a cold record becomes hot on average, if the heap has little room.
	readsPerThaw = 8
	// One operation advances the CLOCK hand, which moves unread records off the heap, by at most handSteps, plus one
	// step for every bytesPerStep bytes of the value that needs the room.
	handSteps    = 64
	bytesPerStep = 32
)

// heat is a shard's state for deciding which records stay on the Go heap (hot) and which move off it (cold).
type heat struct {
	counted   int64  // the bytes that this shard has added to Store.hotBytes
	coldReads uint64 // reads of cold records since the store was created
	// handKind and handElement are the position of the CLOCK hand, which cycles through the elements of all queues.
	handKind    Kind
	handElement uint32
}

// hotBytes returns the cost of the shard's records and decoded values that are on the Go heap.
func (s *shard) hotBytes() int64 {
	tombstones := s.kinds[Owned].tombstones + s.kinds[Staged].tombstones
	return s.bytes() - s.cold.bytes - int64(tombstones)*tombstoneBytes
}

// countHotBytes adds the change in the shard's heap usage to Store.hotBytes. shard.unlock calls it.
func (s *shard) countHotBytes() {
	if more := s.hotBytes() - s.heat.counted; more != 0 {
		s.heat.counted += more
		s.store.hotBytes.Add(more)
	}
}

func (s *Store) margin() int64 { return s.budget / marginShare }

// heapRoom returns how many more bytes of records and decoded values may be on the Go heap. It is negative over the limit.
func (s *Store) heapRoom() int64 {
	return s.margin()/2*3 + max(s.free.Load(), 0)/3*2 - s.hotBytes.Load()
}

// heapRoom is like Store.heapRoom, but includes the changes made since this shard was locked.
func (s *shard) heapRoom() int64 { return s.store.heapRoom() + s.heat.counted - s.hotBytes() }

// beginsHot reports whether a new record of that cost is stored on the Go heap. old is the record that it replaces, or nil.
func (s *shard) beginsHot(old *record, cost int64) bool {
	room, margin := s.heapRoom()-cost, s.store.margin()
	if old == nil || old.isCold() {
		return room >= margin
	}
	room += old.cost()
	return room >= margin || old.wasRead() && room >= -margin
}

// noteRead marks a record as read, and may move a cold record back to the heap. The caller must use the result instead of r.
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

// makeHeapRoom moves unread records off the heap while the heap is over its limit, and reports whether r may be on the
// heap. Its work is bounded by the size of r. Any hot record may become cold, so the caller must not use one afterwards.
func (s *shard) makeHeapRoom(r *record) bool {
	if s.heapRoom() >= 0 {
		return true
	}
	elements := s.kinds[Owned].elements() + s.kinds[Near].elements() + s.kinds[Staged].elements()
	steps := min(handSteps+r.valueLen()/bytesPerStep, elements) // at most one revolution, so no record is visited twice
	for ; steps > 0 && s.heapRoom() < 0; steps-- {
		s.moveHand()
	}
	return s.heapRoom() >= 0 || s.hasFewHot(r)
}

// hasFewHot reports whether the shard has so few records on the heap that r may join them although the heap is over its
// limit. Without this exception, a few large values that are read often would keep all other records off the heap.
func (s *shard) hasFewHot(r *record) bool {
	hot := -s.cold.count
	for kind := range AllKinds.each {
		for _, count := range s.kinds[kind].lens {
			hot += count
		}
	}
	return int64(hot+1)*r.cost() <= s.store.margin()/int64(len(s.store.shards))
}

// moveHand advances the CLOCK hand by one queue element, and moves that element's record off the heap unless it was read
// recently. The shard's queues must have at least one element.
func (s *shard) moveHand() {
	h := &s.heat
	h.handElement++
	for int(h.handElement) >= s.kinds[h.handKind].elements() {
		h.handKind = (h.handKind + 1) % kindCount
		h.handElement = 0
	}
	if hash := s.kinds[h.handKind].at(h.handElement).hash; hash != 0 { // an unused element has hash 0
		s.hotWithHash(h.handKind, hash, s.freezeUnread)
	}
}

// freezeUnread moves a record off the heap, unless it was read since the last call. In that case it clears the read mark.
func (s *shard) freezeUnread(r *record) {
	if r.wasRead() {
		r.forgetRead()
	} else {
		s.freeze(r)
	}
}

// sweepHeap moves a slot's unread records off the heap if heap space is scarce, and compacts the log of cold records.
func (s *shard) sweepHeap(slot int) {
	if s.heapRoom() < s.store.margin() {
		for kind := range AllKinds.each {
			s.eachHot(slot, kind, s.freezeUnread)
		}
	}
	s.cold.log.Tidy()
}
