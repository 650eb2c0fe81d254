package cache

import (
	"math/bits"
	"slices"
	"unsafe"

	"github.com/peercache/peercache/cache/internal/segments"
)

// Go's heap grows to twice what is in use, and each collection visits each record. So a store that fills up keeps
// only its hot records on the heap, in the index. The others are cold: they are in their shard's log, which hands
// out only copies. heap.go decides which records are cold.
//
// A call that meets a cold record gets a stub: a new copy of the record without its value. Until the shard is unlocked
// the record has that one stub, so the call compares and changes it like a hot record. Then the stub is written back.
// Stubs are never used again, so one that is kept for too long cannot show another entry.
//
// A cold record has no decoded form. A stub is never in the index.

// coldRecords are those of a shard, whose lock guards them.
type coldRecords struct {
	log   *segments.Log
	stubs map[segments.Key]*record // of the present call
	count int
	bytes int64 // what the records cost
}

const (
	// maxMappings is for all shards together. It is half of what Linux allows a process by default.
	maxMappings = 1 << 15
	// fewStubs is the most stubs after which a shard keeps its map for the next call.
	fewStubs = 32
)

// newLog returns the log of one of n shards. A full one has about 64 segments, or fewer if they would be small.
func newLog(budget int64, n int) *segments.Log {
	share := budget / int64(n)
	bytes := min(max(share/64, min(share/16, 32<<10)), 16<<20)
	return segments.New(segments.Config{
		Groups: Slots / n * kindCount, SegmentBytes: 1 << (bits.Len64(uint64(bytes)) - 1), MaxMappings: maxMappings / n,
	})
}

func (s *shard) groupOf(kind Kind, hash uint64) uint32 {
	return uint32(hash%Slots>>s.store.shift)*kindCount + uint32(kind)
}

// keyOf returns a record's key in the log. Of two records with one such key, the second stays hot.
func (s *shard) keyOf(kind Kind, hash uint64) segments.Key {
	return segments.Key{Group: s.groupOf(kind, hash), ID: uint32(mix(hash))}
}

// flipped turns the size of a hot record into that of its stub, and back. A stub's size is below nilValue, so
// record.bytes cannot return memory behind it.
func flipped(size int32) int32 { return nilValue - 2 - size }

func (r *record) isCold() bool { return r.size < nilValue }

func (r *record) valueLen() int { return int(max(r.size, flipped(r.size), 0)) }

// headLen returns the bytes before the value, in a record that is not large.
func (r *record) headLen() int {
	switch {
	case r.flags&flagTagged != 0:
		return headerBytes + r.tagsAt() + word*(1+len(r.tags()))
	case r.kind() == Near:
		return headerBytes + r.tagsAt()
	}
	return headerBytes + int(r.keyLen)
}

// allocateRecord returns an empty record with that many bytes, and these.
func allocateRecord(bytes int) (*record, []byte) {
	r := (*record)(allocate(max(bytes, headerBytes+1))) // no pointer may point behind the record
	return r, r.memory(bytes)
}

func (r *record) memory(bytes int) []byte { return unsafe.Slice((*byte)(unsafe.Pointer(r)), bytes) }

// stub returns the stub of a key in the log, or nil.
func (s *shard) stub(key segments.Key) *record {
	var look glance
	r := look.at(s, key)
	if look.r == nil { // it has copied nothing
		return r
	}
	if s.cold.stubs == nil {
		s.cold.stubs = make(map[segments.Key]*record)
	}
	s.cold.stubs[key] = r
	return r
}

// writeStubsBack ends a call that has stubs.
func (s *shard) writeStubsBack() {
	c := &s.cold
	for key, r := range c.stubs {
		c.log.Rewrite(key, r.memory(r.headLen()))
	}
	if len(c.stubs) > fewStubs {
		c.stubs = nil
	}
	clear(c.stubs)
}

// findCold returns the stub of the cold record with a kind and hash, or nil.
func (s *shard) findCold(kind Kind, hash uint64) *record {
	if s.cold.bytes == 0 {
		return nil
	}
	if r := s.stub(s.keyOf(kind, hash)); r != nil && r.hash == hash {
		return r
	}
	return nil
}

// glance shows one cold record after another in the same memory, so that a long search costs no stubs.
type glance struct {
	r    *record
	head []byte
}

// at returns the record of a key in the log, or nil. The caller must not keep or change it.
func (g *glance) at(s *shard, key segments.Key) *record {
	if r := s.cold.stubs[key]; r != nil {
		return r
	}
	headLen := s.cold.log.HeadLen(key)
	if headLen == 0 {
		return nil
	}
	if headLen > len(g.head) {
		g.r, g.head = allocateRecord(headLen)
	}
	s.cold.log.Read(key, g.head, nil)
	return g.r
}

// lookThrough calls f with every owned record of a queue. f must not keep or change it.
func (s *shard) lookThrough(q queue, f func(*record)) {
	var look glance
	owned := &s.kinds[Owned]
	for n, left := uint32(q), owned.lens[q]; left > 0; left-- {
		n = owned.at(n).next
		r := look.at(s, s.keyOf(Owned, owned.at(n).hash))
		if r == nil || r.elementNumber() != n {
			r = owned.record(n)
		}
		f(r)
	}
}

// eachCold is each for the cold records, in an order that depends only on their hashes. If wanted is not nil, it
// leaves records out before they cost a stub. wanted must not keep or change its record.
func (s *shard) eachCold(slot int, kind Kind, wanted func(*record) bool, f func(*record)) {
	group := s.groupOf(kind, uint64(slot))
	ids := s.cold.log.IDs(group)
	if wanted != nil {
		var look glance
		ids = slices.DeleteFunc(ids, func(id uint32) bool {
			return !wanted(look.at(s, segments.Key{Group: group, ID: id}))
		})
	}
	slices.Sort(ids)
	for _, id := range ids {
		if r := s.stub(segments.Key{Group: group, ID: id}); r != nil {
			f(r)
		}
	}
}

// valueOf returns the value of a hot record, or a copy of a cold one's. The record must not have been removed.
func (s *shard) valueOf(r *record) []byte {
	if !r.isCold() {
		return r.bytes()
	}
	if flipped(r.size) == nilValue {
		return nil
	}
	value := make([]byte, r.valueLen())
	s.cold.log.Read(s.keyOf(r.kind(), r.hash), nil, value)
	return value
}

// entryOf returns the entry of a record, with its value.
func (s *shard) entryOf(r *record) Entry {
	e := r.entryWithoutValue()
	e.Value = s.valueOf(r)
	return e
}

// newStub is newRecord for a record that begins cold. A whole one would be garbage among the hot records
// of its size, which would then keep much of the heap in use. The call must pass it to addStub.
func (s *shard) newStub(ref *Ref, e *Entry) *record {
	head := *e
	head.Value = nil
	r := newRecord(ref, &head)
	if e.Value != nil && !e.Tombstone {
		r.size = int32(len(e.Value))
	}
	r.size = flipped(r.size)
	s.store.expectCold(e.Kind)
	return r
}

// addStub is addToIndex for a new stub. The record is hot after all if the log does not take it.
func (s *shard) addStub(stub *record, value []byte) {
	value = value[:stub.valueLen()] // a tombstone has none
	if !s.addToLog(stub, value) {
		r := stub.withRoomForValue()
		copy(r.bytes(), value)
		s.addToIndex(r)
	}
}

func (s *shard) addToLog(stub *record, value []byte) bool {
	if !s.cold.log.Add(s.keyOf(stub.kind(), stub.hash), stub.memory(stub.headLen()), value) {
		return false
	}
	s.cold.count++
	s.cold.bytes += stub.cost()
	return true
}

// expectCold must come before a record leaves the index for the log, or a reader could miss it.
func (s *Store) expectCold(kind Kind) {
	if !s.hadCold[kind].Load() { // hits read that cache line
		s.hadCold[kind].Store(true)
	}
}

// withRoomForValue returns a hot copy of a stub. The caller fills in its bytes.
func (r *record) withRoomForValue() *record {
	headLen := r.headLen()
	hot, memory := allocateRecord(headLen + r.valueLen())
	copy(memory, r.memory(headLen))
	hot.size = flipped(r.size)
	return hot
}

// freeze makes a hot record cold, if the log takes it. The call must not use r afterwards.
func (s *shard) freeze(r *record) {
	headLen := r.headLen()
	stub, head := allocateRecord(headLen)
	*stub = record{ // field by field, because readers mark r meanwhile
		hash: r.hash, version: r.version, generation: r.generation, expires: r.expires, size: flipped(r.size),
		number: r.number, keyLen: r.keyLen, flags: r.flags &^ flagLarge, queue: r.queue, decodedAt: r.decodedAt,
	}
	stub.element.Store(r.element.Load())
	copy(head[headerBytes:], unsafe.Slice((*byte)(r.body()), headLen-headerBytes))
	if s.addToLog(stub, r.bytes()) {
		s.store.expectCold(r.kind())
		s.dropForm(r)
		s.replaceInIndex(r, nil)
	}
}

// thaw makes a record hot, and returns it. The call must not use r afterwards.
func (s *shard) thaw(r *record) *record {
	if !r.isCold() {
		return r
	}
	hot := r.withRoomForValue()
	s.cold.log.Read(s.keyOf(r.kind(), r.hash), nil, hot.bytes())
	s.replaceCold(r, hot)
	return hot
}

// replaceCold is replaceInIndex for a stub. A reader that finds neither record asks again with the lock.
func (s *shard) replaceCold(stub, r *record) {
	key := s.keyOf(stub.kind(), stub.hash)
	s.cold.log.Delete(key)
	delete(s.cold.stubs, key)
	s.cold.count--
	s.cold.bytes -= stub.cost()
	if r != nil {
		s.addToIndex(r)
	}
}
