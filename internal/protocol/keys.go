package protocol

import (
	"sync"

	"github.com/peercache/peercache/cache"
)

// key is what an owner knows of a key besides its entry.
type key struct {
	ref    cache.Ref
	leases []nearLease
	write  *write   // in flight
	queue  []*write // the next ones, in order of arrival
	loads  []*load  // in flight; the last one takes further readers
	tags   []uint64 // of the last load's result
	outrun bool     // a loader has returned while a newer one ran; cleared when the last one returns
}

// keys are a slot's keys with leases, writes or loads. There are thousands of slots, so most have
// one such key at most. That one needs no map, which would take half a kilobyte.
type keys struct {
	one  *key
	more map[cache.Ref]*key // nil if empty
}

func (l *keys) empty() bool { return l.one == nil && l.more == nil }

// get returns a key, or nil.
func (l *keys) get(ref cache.Ref) *key {
	if l.one != nil && l.one.ref == ref {
		return l.one
	}
	return l.more[ref]
}

// add returns a key. It adds an empty one if there is none.
func (l *keys) add(ref cache.Ref) *key {
	if k := l.get(ref); k != nil {
		return k
	}
	k := spareKeys.Get().(*key)
	k.ref = ref
	switch {
	case l.one == nil:
		l.one = k
	case l.more == nil:
		l.more = map[cache.Ref]*key{ref: k}
	default:
		l.more[ref] = k
	}
	return k
}

// tidy forgets a key if nothing is known of it, and reports whether it has done so now.
func (l *keys) tidy(k *key) bool {
	switch {
	case len(k.leases) > 0 || k.write != nil || len(k.queue) > 0 || len(k.loads) > 0:
		return false
	case l.one == k:
		l.one = nil
	case l.more[k.ref] == k:
		if delete(l.more, k.ref); len(l.more) == 0 {
			l.more = nil
		}
	default:
		return false
	}
	return true
}

// all yields the keys. The loop may add and remove keys, as with a map.
func (l *keys) all(yield func(*key) bool) {
	if l.one != nil && !yield(l.one) {
		return
	}
	for _, k := range l.more {
		if !yield(k) {
			return
		}
	}
}

// The records of a write and of its key are several times as large as a small value, and most end at once.
// So they are used again. The pools hold only empty records.
var (
	spareWrites = sync.Pool{New: func() any { return new(write) }}
	spareKeys   = sync.Pool{New: func() any { return new(key) }}
)

// ended are the records that a slot has given up during an event. The rest of that event may still look at
// them, so they are recycled only after it. No message and no answer points into them.
type ended struct {
	writes []*write
	keys   []*key
}

func (e *ended) recycle() {
	for i, w := range e.writes {
		*w, e.writes[i] = write{wait: w.wait[:0]}, nil
		spareWrites.Put(w)
	}
	for i, k := range e.keys {
		*k, e.keys[i] = key{leases: k.leases[:0]}, nil
		spareKeys.Put(k)
	}
	e.writes, e.keys = e.writes[:0], e.keys[:0]
}
