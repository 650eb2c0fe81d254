package segments

import (
	"math"
	"slices"
)

const (
	// gapShare is the part of a growing log, 1/10, that deleted entries may take.
	gapShare = 10
	// idleGapShare holds when entries are only deleted. Then most of those that are moved would soon go too.
	idleGapShare = 3
	// ownShare is the part of a segment, 1/4, from which an entry gets its own.
	ownShare = 4
	// ownHeapShare holds on the heap. There the unused end of a segment takes memory, and a short one needs no whole pages.
	ownHeapShare = 16
	// tidySegments bounds the work of one Tidy.
	tidySegments = 16
)

type segment struct {
	block
	used, dead int // bytes of all its frames, and of the deleted ones
}

func (l *Log) stepsPerSegment() address { return address(l.cfg.SegmentBytes / alignment) }

func (l *Log) addressOf(number, offset int) address {
	return address(number)*l.stepsPerSegment() + address(offset/alignment)
}

func (l *Log) frameAt(at address) frame {
	steps := l.stepsPerSegment()
	f := frame(l.segments[at/steps].bytes[at%steps*alignment:])
	return f[:frameLen(f.headLen(), f.valueLen())]
}

// isFull reports whether half of the addresses were in use. The rest is for compaction.
func (l *Log) isFull() bool { return len(l.segments) > int(math.MaxUint32/l.stepsPerSegment()/2) }

// allocate returns room for a frame.
func (l *Log) allocate(bytes int) (address, frame) {
	number := l.tail
	switch {
	case l.needsOwnSegment(bytes):
		number = l.addSegment(bytes)
	case number == none || l.segments[number].used+bytes > l.cfg.SegmentBytes:
		number = l.addSegment(l.cfg.SegmentBytes)
		l.tail = number
	}
	s := &l.segments[number]
	offset := s.used
	s.used += bytes
	l.used += bytes
	return l.addressOf(number, offset), s.bytes[offset:s.used]
}

func (l *Log) needsOwnSegment(bytes int) bool {
	if bytes > l.cfg.SegmentBytes/ownShare {
		return true
	}
	return bytes > l.cfg.SegmentBytes/ownHeapShare && (!canMap || hasMemoryLimit())
}

func (l *Log) addSegment(bytes int) (number int) {
	number = slices.IndexFunc(l.segments, func(s segment) bool { return s.bytes == nil })
	if number < 0 {
		number = len(l.segments)
		l.segments = append(l.segments, segment{})
	}
	if len(l.spare.bytes) == bytes {
		l.segments[number].block = l.spare
		l.spare = block{}
	} else {
		l.segments[number].block = l.memory.get(bytes)
	}
	return number
}

// erase overwrites a frame but for its lengths, and releases a segment that has no other.
func (l *Log) erase(at address, f frame) {
	order.PutUint16(f, deleted)
	clear(f[framing:])
	number := int(at / l.stepsPerSegment())
	s := &l.segments[number]
	s.dead += len(f)
	l.dead += len(f)
	if s.dead == s.used {
		l.release(number)
	}
}

func (l *Log) release(number int) {
	s := l.segments[number]
	l.segments[number] = segment{}
	l.used -= s.used
	l.dead -= s.dead
	if number == l.tail {
		l.tail = none
	}
	outlivesLimit := s.forLimit && !hasMemoryLimit()
	if l.spare.bytes == nil && len(s.bytes) == l.cfg.SegmentBytes && !outlivesLimit {
		l.spare = s.block
	} else {
		l.memory.free(s.block)
	}
}

// compact empties the segments with the most gaps, while these take more than a share of the log. It stops when it
// has regained enough bytes, or has emptied tidySegments.
func (l *Log) compact(share, enough int) {
	for range tidySegments {
		if enough <= 0 || l.dead <= max(l.used/share, l.cfg.SegmentBytes) { // so not all gaps are in the tail
			return
		}
		number, gaps := l.emptiest()
		l.evacuate(number)
		enough -= gaps
	}
}

// emptiest returns the segment with the most deleted bytes, but not the tail.
func (l *Log) emptiest() (number, gaps int) {
	for i := range l.segments {
		if dead := l.segments[i].dead; dead > gaps && i != l.tail {
			number, gaps = i, dead
		}
	}
	return number, gaps
}

// evacuate moves the entries of a segment to the tail. Erasing the last one releases the segment.
func (l *Log) evacuate(number int) {
	left := l.segments[number].used - l.segments[number].dead
	for offset := 0; left > 0; {
		from := l.addressOf(number, offset)
		f := l.frameAt(from)
		offset += len(f)
		key := f.key()
		if key.Group == deleted {
			continue
		}
		to, room := l.allocate(len(f))
		copy(room, f)
		l.groups[key.Group].set(key.ID, to)
		left -= len(f)
		l.erase(from, f)
	}
}

// Tidy does a bounded part of what a log needs from time to time. It returns the memory of deleted entries, and
// moves segments to the heap if the process has got a memory limit.
func (l *Log) Tidy() {
	l.compact(idleGapShare, math.MaxInt)
	if l.used == 0 {
		l.freeSpare()
		l.groups, l.segments = nil, nil
	}
	if l.memory.mappings > 0 && hasMemoryLimit() {
		l.moveToHeap(tidySegments * l.cfg.SegmentBytes)
	}
}

// Unmap moves all segments to the heap, and keeps later ones there. So the log needs no further call to free its memory.
func (l *Log) Unmap() {
	l.memory.maxMappings = 0
	l.moveToHeap(math.MaxInt)
}

// moveToHeap stops when it has moved enough bytes.
func (l *Log) moveToHeap(enough int) {
	l.freeSpare()
	for i := 0; i < len(l.segments) && enough > 0; i++ {
		if old := l.segments[i].block; old.mapped {
			l.segments[i].block = block{bytes: slices.Clone(old.bytes), forLimit: true}
			l.memory.free(old)
			enough -= len(old.bytes)
		}
	}
}

func (l *Log) freeSpare() {
	l.memory.free(l.spare)
	l.spare = block{}
}
