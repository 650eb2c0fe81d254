package cache

import (
	"math/bits"
	"runtime"
)

const (
	// prefetchWidth is how many look-ups overlap. Processors have about that many loads in flight.
	prefetchWidth = 16
	// prefetchBytes is how much of a value is loaded. The processor finds the rest by itself.
	prefetchBytes = 512
	cacheLine     = 64
)

// Prefetch loads what a look-up of each hash will need into the processor's cache, with values also
// the beginning of the entry's value. It takes no lock, changes nothing, and does not count as a use.
//
// A look-up in a large store mostly waits for memory: for the home, then for the record, and then for
// the value. Prefetch takes each of these steps for many keys in one short loop, so their waits overlap.
func (s *Store) Prefetch(kind Kind, hashes []uint64, values bool) {
	if kind > Near {
		return
	}
	x := s.index[kind].Load()
	for x != nil && len(hashes) > 1 {
		part := hashes[:min(len(hashes), prefetchWidth)]
		hashes = hashes[len(part):]
		var room [prefetchWidth]*record
		records := s.likelyRecords(x, part, room[:0])
		for _, r := range records {
			r.element.Load()
		}
		if values {
			loadValues(records)
		}
	}
}

// likelyRecords appends the first record with the tag of each hash to records, and does not read them.
// It descends one level at a time for all hashes.
func (s *Store) likelyRecords(x *index, hashes []uint64, records []*record) []*record {
	type search struct {
		at *home
		probe
	}
	var room [prefetchWidth]search
	open := room[:len(hashes)]
	for i, hash := range hashes {
		open[i] = search{&x[hash%homes], s.probe(hash)}
	}
	for len(open) > 0 {
		for i := range open {
			open[i].at.tags.Load()
		}
		deeper := open[:0]
		for _, o := range open {
			if r := o.at.firstWith(o.tag); r != nil {
				records = append(records, r)
			} else if below := o.at.next(o.path); below != nil {
				deeper = append(deeper, search{below, probe{o.path << 2, o.tag}})
			}
		}
		open = deeper
	}
	return records
}

// firstWith returns the first record with a tag, or nil.
func (h *home) firstWith(tag uint64) *record {
	if m := h.matches(tag); m != 0 {
		return h.places[bits.TrailingZeros64(m)>>3].record()
	}
	return nil
}

func loadValues(records []*record) {
	var sum byte
	for _, r := range records {
		value := r.bytes()
		for i := min(len(value), prefetchBytes) - 1; i >= 0; i -= cacheLine {
			sum += value[i]
		}
	}
	runtime.KeepAlive(sum) // otherwise the compiler drops the loads
}
