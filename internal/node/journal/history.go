package journal

import (
	"slices"
	"time"
)

// Tick counts the entries that a node has applied. A value has the tick at which it was last known to be current.
type Tick uint64

// maxRemembered is for how many changed names a node at least remembers when they changed. A value that nobody has
// read while so many others changed is loaded again.
const maxRemembered = 1 << 16

// moment is when a node has learnt of something.
type moment struct {
	tick Tick
	at   time.Duration
}

// history is what a node knows of changes. It is a state machine without a lock or a clock.
type history struct {
	now  moment // of the last entry
	last entry  // zero before the first

	running   map[Name]bool
	deadlines map[uint64]time.Duration // by the ID of a running change: when this node may end it

	// newer and older have the last end of each name. Any name may have ended at the watermark, or before it.
	newer, older map[Name]moment
	newerSince   moment
	watermark    moment
}

// lacksWrites reports whether an entry has lost writes that this node has seen.
func (h *history) lacksWrites(e *entry) bool {
	if h.now.tick == 0 || e.head == h.last.head {
		return false
	}
	return e.generation != h.last.generation || e.counter <= h.last.counter
}

// apply takes the next entry. With dropAll, no earlier value counts any more.
func (h *history) apply(e entry, now time.Duration, dropAll bool) {
	h.now = moment{h.now.tick + 1, now}
	place := -1
	if count := len(h.last.ended); count > 0 {
		place = indexOf(e.ended, h.last.ended[count-1].id)
	}
	if place < 0 || dropAll {
		h.watermark = h.now
	} else {
		h.noteEnded(e.ended[place+1:])
	}
	h.noteRunning(e.running)
	h.last = e
}

func (h *history) noteEnded(changes []change) {
	if h.newer == nil || len(h.newer) >= maxRemembered {
		if h.newerSince.tick > h.watermark.tick {
			h.watermark = h.newerSince
		}
		h.newerSince = h.now
		h.older, h.newer = h.newer, make(map[Name]moment)
	}
	for _, c := range changes {
		for _, name := range c.names {
			h.newer[name] = h.now
		}
	}
}

// noteRunning counts a lifetime from when this node first sees the change, so no two clocks are compared.
func (h *history) noteRunning(changes []change) {
	known := h.deadlines
	h.running, h.deadlines = make(map[Name]bool), make(map[uint64]time.Duration)
	for _, c := range changes {
		deadline, ok := known[c.id]
		if !ok {
			deadline = h.now.at + c.lifetime
		}
		h.deadlines[c.id] = deadline
		for _, name := range c.names {
			h.running[name] = true
		}
	}
}

// overdue returns the IDs of the running changes whose lifetime is over.
func (h *history) overdue(now time.Duration) (ids []uint64) {
	for id, deadline := range h.deadlines {
		if now >= deadline {
			ids = append(ids, id)
		}
	}
	return ids
}

// isRunning reports whether a change with one of the names is running.
func (h *history) isRunning(names []Name) bool {
	running := func(name Name) bool { return h.running[name] }
	return running(everything) || slices.ContainsFunc(names, running)
}

// hasEnded reports whether a change with one of the names may have ended at a moment that isLate.
func (h *history) hasEnded(names []Name, isLate func(moment) bool) bool {
	ended := func(name Name) bool {
		end, known := h.newer[name]
		if !known {
			end, known = h.older[name]
		}
		return known && isLate(end)
	}
	return isLate(h.watermark) || ended(everything) || slices.ContainsFunc(names, ended)
}

func (h *history) hasEndedSince(since Tick, names []Name) bool {
	return h.hasEnded(names, func(end moment) bool { return end.tick > since })
}
