// Package growth notes the hashes, sets and sorted sets of Redis clients that grow towards the limit of a value.
// The listener writes a node's Record, and its metrics and the dashboard read it. It has no keys.
package growth

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node"
)

const (
	// WarnAbove is the part of the limit above which a collection is noted, when it grows.
	WarnAbove = 0.25
	// Kept is how long a note lasts. It is also the time between two lines in the log.
	Kept = 15 * time.Minute
)

// Collection is the largest of its type that has recently grown in a cache.
type Collection struct {
	Cache string `json:"cache"`
	Type  string `json:"type"`  // as TYPE says it
	Bytes int    `json:"bytes"` // over Limit if the write was refused
	Limit int    `json:"limit"`
}

// Fill returns the part of the limit that the collection takes.
func (c Collection) Fill() float64 { return float64(c.Bytes) / float64(max(c.Limit, 1)) }

// Record has one note for each cache and type. The zero Record has none.
type Record struct {
	mu    sync.Mutex // guards notes
	notes map[[2]string]note
}

type note struct {
	Collection
	at, logged time.Time
}

// Of returns the record of a *cluster.Node.
func Of(n node.Public) *Record { return node.Attached[Record](node.Of(n)) }

// Note records that a collection has grown. It reports whether the log should say so: once in Kept, and
// when the collection has become full.
func (r *Record) Note(c Collection, now time.Time) (log bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.notes == nil {
		r.notes = make(map[[2]string]note)
	}
	id := [2]string{c.Cache, c.Type}
	n := r.notes[id]
	if log = now.Sub(n.logged) >= Kept || c.Fill() > 1 && n.Fill() <= 1; log {
		n.logged = now
	}
	// The refused writes of a full collection differ in size, and each of them keeps the note.
	if c.Bytes >= min(n.Bytes, c.Limit+1) || now.Sub(n.at) >= Kept {
		n.Collection, n.at = c, now
	}
	r.notes[id] = n
	return log
}

// Recent returns the notes that still last, the largest first.
func (r *Record) Recent(now time.Time) (list []Collection) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.notes {
		if now.Sub(n.at) < Kept {
			list = append(list, n.Collection)
		}
	}
	slices.SortFunc(list, func(a, b Collection) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Cache, b.Cache), cmp.Compare(a.Type, b.Type))
	})
	return list
}
