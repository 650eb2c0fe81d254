package cache

import (
	"errors"
	"sync"
)

// All shards use one budget. A call takes what it needs from Store.free, and gives back what it has
// freed when it unlocks its shard. If too little is free, it evicts, in its own shard or in others.

// errBusy means that a call needs other shards while another call has Store.several. The call has
// changed nothing that a reader must not see. It unlocks its shard, and starts again with lockSeveral.
var errBusy = errors.New("cache: another call has locked several shards")

// several lets one call at a time lock more than one shard. All other calls have one shard, and wait for
// no other while they have it. So there is no deadlock, in whatever order that one call locks them.
type several struct {
	mu     sync.Mutex // guards the rest; a call that has a shard may only try it
	locked shardSet   // beside the call's own shard
}

// shardSet is a set of shard numbers.
type shardSet [maxShards / 64]uint64

func (set *shardSet) add(number int)      { set[number/64] |= 1 << (number % 64) }
func (set *shardSet) has(number int) bool { return set[number/64]&(1<<(number%64)) != 0 }

// lock locks the shard of a hash for one call.
func (s *Store) lock(hash uint64) *shard {
	sh := &s.shards[hash&s.mask]
	sh.mu.Lock()
	sh.at = never
	return sh
}

// lockSeveral is lock for a call that may lock other shards too.
func (s *Store) lockSeveral(hash uint64) *shard {
	s.several.mu.Lock()
	sh := s.lock(hash)
	sh.hasSeveral = true
	return sh
}

// lockAll locks all shards, until the one that it returns is unlocked.
func (s *Store) lockAll() *shard {
	sh := s.lockSeveral(0)
	sh.lockOthers()
	return sh
}

// trySeveral reports whether the call may lock other shards. It does not wait.
func (s *shard) trySeveral() bool {
	if !s.hasSeveral {
		s.hasSeveral = s.store.several.mu.TryLock()
	}
	return s.hasSeveral
}

// lockOther keeps a shard locked until s is unlocked. It returns false if the call may not lock others.
func (s *shard) lockOther(other *shard) bool {
	if other == s {
		return true
	}
	if !s.trySeveral() {
		return false
	}
	if locked := &s.store.several.locked; !locked.has(other.number) {
		s.store.lock(uint64(other.number))
		locked.add(other.number)
	}
	return true
}

// lockOthers is lockOther for all shards.
func (s *shard) lockOthers() bool {
	for i := range s.store.shards {
		if !s.lockOther(&s.store.shards[i]) {
			return false
		}
	}
	return true
}

// unlock ends a call. It gives back what the call has freed, and unlocks all its shards.
func (s *shard) unlock() {
	if len(s.cold.stubs) > 0 {
		s.writeStubsBack()
	}
	s.countHotBytes()
	if spare := s.giveUpSpare(); spare != 0 {
		s.store.free.Add(spare)
	}
	if s.hasSeveral {
		s.hasSeveral = false
		s.store.unlockOthers()
	}
	s.mu.Unlock()
}

func (s *Store) unlockOthers() {
	for i := range s.shards {
		if s.several.locked.has(i) {
			s.shards[i].unlock()
		}
	}
	s.several.locked = shardSet{}
	s.several.mu.Unlock()
}

// giveUpSpare returns what the shard has taken and does not use. The caller must put it elsewhere. It is
// negative if the shard has stored an entry without room.
func (s *shard) giveUpSpare() int64 {
	spare := s.taken - s.bytes()
	s.taken -= spare
	return spare
}

// takeSpare takes the room that the call has freed in one of its shards, so that no other call gets it.
func (s *shard) takeSpare(from *shard) {
	if from != s {
		s.taken += from.giveUpSpare()
	}
}

// room returns how many bytes the call could take now.
func (s *shard) room() int64 { return s.store.free.Load() + s.taken - s.bytes() }

// takeRoom reports whether the budget has room for more bytes. If so, the room is the shard's until it
// is unlocked.
func (s *shard) takeRoom(bytes int64) bool {
	lacking := s.bytes() + bytes - s.taken
	for {
		free := s.store.free.Load()
		if lacking > free {
			return false
		}
		if lacking <= 0 {
			return true
		}
		if s.store.free.CompareAndSwap(free, free-lacking) {
			s.taken += lacking
			return true
		}
	}
}
