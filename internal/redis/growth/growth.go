// Package growth tracks the hashes, sets and sorted sets of Redis clients that approach the size limit of a value.
// The Redis listener writes a node's Record, and the metrics and the dashboard read it. A Record contains no keys.
package growth

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node"
)

const (
	// WarnAbove is the fraction of the value size limit above which a growing collection is recorded.
	WarnAbove = 0.25
	// Kept is how long a large collection stays in the Record. It is also the interval between repeated log warnings.
	Kept = 15 * time.Minute
)

// Collection describes the largest hash, set or sorted set of its type that has recently grown in a cache.
type Collection struct {
	Cache string `json:"cache"`
	Type  string `json:"type"`  // as the TYPE command reports it
	Bytes int    `json:"bytes"` // over Limit if the write was refused
	Limit int    `json:"limit"`
}

// Fill returns the collection's size as a fraction of the limit.
func (c Collection) Fill() float64 { return float64(c.Bytes) / float64(max(c.Limit, 1)) }

// Record holds the largest recently grown collection for each cache and type. The zero Record is empty.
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

// Note records that a collection has grown. It reports whether the caller should log a warning, which is due once
// per Kept, and whenever the collection has just become full.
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
	// Any refused write renews the entry of a full collection, even if an earlier refused write was larger.
	if c.Bytes >= min(n.Bytes, c.Limit+1) || now.Sub(n.at) >= Kept {
		n.Collection, n.at = c, now
	}
	r.notes[id] = n
	return log
}

// Recent returns the collections that were recorded within the last Kept, the largest first.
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
