package protocol

import "sync"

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
