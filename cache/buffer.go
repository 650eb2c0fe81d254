package cache

import (
	"sync/atomic"
	"unsafe"

	"github.com/peercache/peercache/cache/internal/segments"
)

// Buffer is memory for copies of cold entries that is used again and again. Its zero value is ready.
type Buffer struct {
	words []atomic.Uint64
	used  int
}

// allocateRecord is like the function of that name. Earlier records stay where they are.
func (b *Buffer) allocateRecord(bytes int) (*record, []byte) {
	words := bytes/word + 1 // no pointer may point behind the record
	if b.used+words > len(b.words) {
		b.words = make([]atomic.Uint64, 2*(len(b.words)+words))
		b.used = 0
	}
	r := (*record)(unsafe.Pointer(&b.words[b.used]))
	b.used += words
	return r, r.memory(bytes)
}

// AppendBuffered is AppendSlot for the owned entries, for a caller that goes through many slots. It copies cold entries
// to b, so their keys, tags and values are overwritten by the next call with b.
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
