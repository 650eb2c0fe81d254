// Package segments keeps byte strings in large blocks of memory that the garbage collector does not look at.
//
// A [Log] is a map from keys to entries. An entry has a short head, which may be rewritten, and a value. Entries of all
// sizes are appended to the same segment, so there are no size classes. A long entry gets a segment of its own.
//
// Segments are compacted, reused and unmapped, so a pointer into one would soon show another entry. Therefore bytes
// enter and leave this package only as copies: no function returns a pointer, a slice or an address of a segment,
// takes a callback, or keeps a slice of its caller. A test checks the signatures. The bytes of an entry are
// zeroed when it is deleted or moved.
package segments

import (
	"encoding/binary"
	"math"
)

// Key names an entry. The entries of a group can be listed.
type Key struct {
	Group uint32 // below Config.Groups
	ID    uint32
}

// Config sizes a Log.
type Config struct {
	Groups       int // at most 65,535
	SegmentBytes int // a power of two
	MaxMappings  int // the limit on mmap regions; further segments are allocated on the Go heap
}

// Log stores entries in large segments of memory. It is not safe for concurrent use. The garbage collector cannot free
// mapped segments, so before dropping a Log, call Unmap, or delete all entries and call Tidy.
type Log struct {
	cfg      Config
	groups   []table
	segments []segment // a released segment keeps its index, with nil bytes
	tail     int       // the number of the segment that is being filled, or none
	spare    block     // the memory of a released segment, kept for reuse
	memory   memory

	used, dead int // bytes of all frames and of deleted frames, summed over the segments
}

// address is the position of an entry in the log, in units of alignment bytes. Segment n begins at n*Config.SegmentBytes.
type address uint32

const (
	alignment = 8
	none      = -1
)

// frame is an entry in its segment. It begins with the group and the head's length in two bytes each, and the
// ID and the value's length in four. The head and the value follow.
type frame []byte

const (
	framing = 12
	// deleted is the group number that marks the frame of a deleted entry.
	deleted = math.MaxUint16
)

var order = binary.LittleEndian

func (f frame) key() Key      { return Key{Group: uint32(order.Uint16(f)), ID: order.Uint32(f[4:])} }
func (f frame) headLen() int  { return int(order.Uint16(f[2:])) }
func (f frame) valueLen() int { return int(order.Uint32(f[8:])) }

func frameLen(head, value int) int {
	return (framing + head + value + alignment - 1) &^ (alignment - 1)
}

// New returns an empty log.
func New(cfg Config) *Log {
	return &Log{cfg: cfg, tail: none, memory: memory{maxMappings: cfg.MaxMappings}}
}

// Add stores a copy of an entry. It returns false if the key already has an entry, the head is 64 KiB or longer, or the
// log has run out of addresses, which cannot happen below 1 GiB.
func (l *Log) Add(key Key, head, value []byte) bool {
	if l.groups == nil {
		l.groups = make([]table, l.cfg.Groups)
	}
	g := &l.groups[key.Group]
	if _, taken := g.get(key.ID); taken || len(head) > math.MaxUint16 || l.isFull() {
		return false
	}
	bytes := frameLen(len(head), len(value))
	l.compact(gapShare, bytes)
	at, f := l.allocate(bytes)
	order.PutUint16(f, uint16(key.Group))
	order.PutUint16(f[2:], uint16(len(head)))
	order.PutUint32(f[4:], key.ID)
	order.PutUint32(f[8:], uint32(len(value)))
	copy(f[framing:], head)
	copy(f[framing+len(head):], value)
	g.add(key.ID, at)
	return true
}

// find returns the address and the stored bytes of a key's entry. The frame is nil if the key has no entry.
func (l *Log) find(key Key) (address, frame) {
	if l.groups == nil {
		return 0, nil
	}
	at, ok := l.groups[key.Group].get(key.ID)
	if !ok {
		return 0, nil
	}
	return at, l.frameAt(at)
}

// HeadLen returns the length of an entry's head, or 0 if there is no entry.
func (l *Log) HeadLen(key Key) int {
	if _, f := l.find(key); f != nil {
		return f.headLen()
	}
	return 0
}

// Read copies the beginning of an entry's head to head, and that of its value to value.
func (l *Log) Read(key Key, head, value []byte) {
	if _, f := l.find(key); f != nil {
		copy(head, f[framing:][:f.headLen()])
		copy(value, f[framing+f.headLen():][:f.valueLen()])
	}
}

// Rewrite replaces the beginning of an entry's head.
func (l *Log) Rewrite(key Key, head []byte) {
	if _, f := l.find(key); f != nil {
		copy(f[framing:][:f.headLen()], head)
	}
}

// Delete removes an entry.
func (l *Log) Delete(key Key) {
	at, f := l.find(key)
	if f == nil {
		return
	}
	l.erase(at, f)
	l.groups[key.Group].remove(key.ID)
}

// IDs returns the IDs of a group's entries, in no order.
func (l *Log) IDs(group uint32) []uint32 {
	if l.groups == nil {
		return nil
	}
	g := &l.groups[group]
	ids := make([]uint32, 0, g.count)
	for _, p := range g.places {
		if p.after != 0 {
			ids = append(ids, p.id)
		}
	}
	return ids
}

// MappedBytes returns the memory that the log has outside the heap.
func (l *Log) MappedBytes() int64 { return l.memory.mappedBytes }
