package cache

// Each shard has its own eviction order, so the store must choose the shard that evicts next. All shards should go
// through their queues in the same virtual time, called a round. Then an entry stays equally long in any shard, and a
// shard with more writes gets more memory. This is stride scheduling: a shard with n records is due again 1/n of a round
// after it has evicted one.
//
// The due times are read without a lock. A stale time only leads to a worse choice of shard.

// lane is a class of items for which shards take turns to evict: the records of one Kind, decoded values, or backups of
// loaded values. Each lane has its own schedule.
type lane uint8

const (
	formsLane   lane = kindCount
	backupsLane      = formsLane + 1
	laneCount        = kindCount + 2
)

// These constants are virtual times in the schedule by which shards take turns to evict. The times wrap around, so only
// their differences matter.
const (
	round = 1 << 32
	// lead is how long before its turn a shard may already evict. It lets a write usually evict in its own shard.
	lead = round / 8
	// notDue is the due time of a shard that has nothing to evict in a lane. Real due times are odd, so never 0.
	notDue = 0
)

// dueInRound schedules the shard's next eviction in a lane one full round after the shard that is due first.
func (s *shard) dueInRound(l lane) {
	s.due[l].Store((s.store.earliest[l].Load() + round) | 1)
}

// laneChanged updates the shard's eviction schedule after an item was added to a lane (n is 1) or removed (n is -1).
// count is the number of items that the lane has now.
func (s *shard) laneChanged(l lane, n, count int) {
	switch {
	case count == 0:
		s.due[l].Store(notDue)
	case count == 1 && n > 0:
		s.dueInRound(l)
	}
}

// advanceStride postpones the shard's next eviction in a lane by 1/count of a round. Call it before evicting or requeuing
// the first of the lane's count items.
func (s *shard) advanceStride(l lane, count int) {
	s.due[l].Store((s.due[l].Load() + round/uint64(count)) | 1)
}

// skipRound adds the shard to spent because it has no evictable record of a kind, and postpones its turn by a full round.
func (s *shard) skipRound(kind Kind, spent *shardSet) {
	spent.add(s.number)
	if s.kinds[kind].Entries > 0 {
		s.dueInRound(lane(kind))
	}
}

// isWithinLead reports whether the shard's turn to evict in a lane has come, or is at most lead away.
func (s *shard) isWithinLead(l lane) bool {
	due := s.due[l].Load()
	return due != notDue && int64(due-s.store.earliest[l].Load()) <= lead
}

// nextToEvict returns the shard that should evict the next item of a lane: preferred if its turn is near, and otherwise
// the shard that is due first. It skips the shards in spent, and returns nil if no other shard has an item.
func (s *Store) nextToEvict(l lane, preferred *shard, spent *shardSet) *shard {
	usable := !spent.has(preferred.number)
	if usable && preferred.isWithinLead(l) {
		return preferred
	}
	var first *shard
	var earliest uint64
	for i := range s.shards {
		due := s.shards[i].due[l].Load()
		if due == notDue || spent.has(i) {
			continue
		}
		if first == nil || int64(due-earliest) < 0 {
			first = &s.shards[i]
			earliest = due
		}
	}
	if first == nil {
		return nil
	}
	s.earliest[l].Store(earliest)
	if usable && preferred.isWithinLead(l) {
		return preferred
	}
	return first
}
