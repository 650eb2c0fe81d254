package cache

import (
	"sync/atomic"
	"unsafe"

	"github.com/peercache/peercache/cache/internal/segments"
)

// Buffer is reusable memory into which AppendBuffered copies cold (off-heap) entries. Its zero value is ready to use.
type Buffer struct {
	words []atomic.Uint64
	used  int
}

// allocateRecord returns a record of the given size in the buffer, and its memory as bytes. Earlier records stay valid.
func (b *Buffer) allocateRecord(bytes int) (*record, []byte) {
	words := bytes/word + 1 // one extra word, because Go allows no pointer past the end of an allocation
	if b.used+words > len(b.words) {
		b.words = make([]atomic.Uint64, 2*(len(b.words)+words))
		b.used = 0
	}
	r := (*record)(unsafe.Pointer(&b.words[b.used]))
	b.used += words
	return r, r.memory(bytes)
}

// AppendBuffered appends a slot's owned entries and tombstones to dst, like AppendSlot, but allocates less. It copies
// cold (off-heap) entries into b, so the next call with b overwrites their keys, tags and values.
func (s *Store) AppendBuffered(dst []Item, slot int, b *Buffer) []Item {
	sh, sl := s.lockSlot(slot)
	defer sh.unlock()
	sh.expire(slot, sl)
	add := func(r *record) { dst = append(dst, Item{Ref: r.ref(), Entry: sh.entryOf(r)}) }
	b.used = 0
	var look glance
	group := sh.groupOf(Owned, uint64(slot))
	for _, id := range sh.cold.log.IDs(group) {
		key := segments.Key{Group: group, ID: id}
		stub := look.at(sh, key)
		headLen := stub.headLen()
		r, memory := b.allocateRecord(headLen + stub.valueLen())
		copy(memory, stub.memory(headLen))
		sh.cold.log.Read(key, nil, memory[headLen:])
		r.size = flipped(stub.size)
		add(r)
	}
	sh.eachHot(slot, Owned, add)
	return sh.appendTombstones(dst, slot, Owned)
}
