package segments

import (
	"math"
	"slices"
)

const (
	// gapShare: Add compacts the log when deleted entries take more than 1/gapShare of it.
	gapShare = 10
	// idleGapShare: Tidy compacts the log when deleted entries take more than 1/idleGapShare of it. That is laxer than
	// gapShare, because in a shrinking log most of the moved entries would soon be deleted too.
	idleGapShare = 3
	// ownShare: an entry larger than 1/ownShare of a segment gets a segment of its own.
	ownShare = 4
	// ownHeapShare replaces ownShare when segments are on the Go heap. There the unused end of a segment costs memory,
	// and a short segment is not rounded up to whole pages.
	ownHeapShare = 16
	// tidySegments is how many segments one compaction empties at most. One Tidy also stops moving segments to the
	// heap after tidySegments*Config.SegmentBytes bytes.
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

// isFull reports whether the log's segments span half of the address space. The other half is kept for compaction.
func (l *Log) isFull() bool { return len(l.segments) > int(math.MaxUint32/l.stepsPerSegment()/2) }

// allocate reserves the given bytes at the end of the log, or in a new segment, and returns their address and memory.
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

// erase marks a frame as deleted and zeroes its contents. It releases the segment if no live frame is left in it.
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

// compact empties the segments with the most deleted bytes, while deleted entries take more than 1/share of the log. It
// stops when it has regained enough bytes, or has emptied tidySegments segments.
func (l *Log) compact(share, enough int) {
	for range tidySegments {
		// The tail is never compacted. With more than a segment's worth of deleted bytes, some are in other segments.
		if enough <= 0 || l.dead <= max(l.used/share, l.cfg.SegmentBytes) {
			return
		}
		number, gaps := l.emptiest()
		l.evacuate(number)
		enough -= gaps
	}
}

// emptiest returns the number of the segment with the most deleted bytes, and those bytes. It skips the segment being filled.
func (l *Log) emptiest() (number, gaps int) {
	for i := range l.segments {
		if dead := l.segments[i].dead; dead > gaps && i != l.tail {
			number, gaps = i, dead
		}
	}
	return number, gaps
}

// evacuate moves the live entries of a segment to the end of the log, which releases that segment.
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

// Tidy does a bounded amount of maintenance, and should be called periodically. It frees the memory of deleted entries,
// and moves segments to the Go heap if the process now has a memory limit.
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

// Unmap moves all segments to the Go heap, and allocates later ones there. The garbage collector can then free the log.
func (l *Log) Unmap() {
	l.memory.maxMappings = 0
	l.moveToHeap(math.MaxInt)
}

// moveToHeap copies mapped segments to the Go heap and unmaps them, until it has moved enough bytes or none is left.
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
