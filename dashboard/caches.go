package dashboard

import (
	"cmp"
	"maps"
	"slices"

	"github.com/peercache/peercache/internal/words"
)

// cacheState is a row of the table of caches. It has the sums of all nodes.
type cacheState struct {
	Name string `json:"name"` // empty: all caches that have no row of their own
	// Now, with backups and near copies:
	Entries int   `json:"entries"`
	Bytes   int64 `json:"bytes"`
	// Of the last 15 minutes:
	Hits          uint64 `json:"hits"`
	Misses        uint64 `json:"misses"`
	Evictions     uint64 `json:"evictions"`
	Failed        uint64 `json:"failed"` // calls, with the unconfirmed ones
	Refused       uint64 `json:"refused"`
	InDoubt       uint64 `json:"in_doubt"` // of these
	NotDecoded    uint64 `json:"not_decoded"`
	Mismatched    uint64 `json:"mismatched"`
	NotStored     uint64 `json:"not_stored"`
	TagsForgotten uint64 `json:"tags_forgotten"`
	// Protected says that evictions from the cache are trouble.
	Protected bool `json:"protected,omitempty"`
	// Warning is shown below the name.
	Warning string `json:"warning,omitempty"`
}

// otherCaches is shown for the empty name.
const otherCaches = "(others)"

// table lists the caches by name, with the others at the end.
func (r *recent) table() (list []cacheState) {
	names := slices.Sorted(maps.Keys(r.caches))
	if len(names) > 0 && names[0] == "" {
		names = append(names[1:], "")
	}
	for _, name := range names {
		c := r.caches[name]
		n := &c.Counts
		list = append(list, cacheState{
			Name: name, Entries: c.Entries, Bytes: c.Bytes, Hits: n[found], Misses: n[missed], Evictions: n[evicted],
			Failed: n[failed] + n[unconfirmed], Refused: n[refused], InDoubt: n[inDoubt], NotDecoded: n[notDecoded],
			Mismatched: n[mismatched], NotStored: n[notStored], TagsForgotten: n[tagsForgotten], Protected: c.Protected,
			Warning: lostFieldWarning(c.LostField),
		})
	}
	return list
}

func lostFieldWarning(field string) string {
	if field == "" {
		return ""
	}
	return "JSON loses the field " + words.Printable(field) + ". To keep it, set Options.Codec to cluster.AllFields."
}

// cacheRows returns the table of caches for a terminal.
func cacheRows(list []cacheState) [][]string {
	all := [][]string{{"cache", "entries", "memory", "hits", "misses", "evictions", "failed", "refused", "in doubt", "not decoded", "mismatched", "not stored", "tags forgotten"}}
	for _, c := range list {
		cells := []string{cmp.Or(c.Name, otherCaches), words.Number(c.Entries), size(c.Bytes)}
		for _, n := range []uint64{c.Hits, c.Misses, c.Evictions, c.Failed, c.Refused, c.InDoubt, c.NotDecoded, c.Mismatched, c.NotStored, c.TagsForgotten} {
			cells = append(cells, words.Number(int(n)))
		}
		all = append(all, cells)
	}
	return all
}
