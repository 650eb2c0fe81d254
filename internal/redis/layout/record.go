package layout

import (
	"encoding/json"
	"fmt"
	"slices"
)

// The record is the value of Key in the cache Cache.
const (
	Cache = "peercache-redis"
	Key   = "patterns"
)

// Record is what the listeners know of each other. All versions share it, so its JSON may only gain fields.
type Record struct {
	// Founded is when the first listener wrote the record, as a Unix time in nanoseconds. If two clusters
	// merge, the patterns of the older record stay in force.
	Founded int64  `json:"founded"`
	InForce Layout `json:"in_force"`
	// Used has the caches of all patterns that were ever in force, sorted. They may hold old values.
	Used []Text `json:"used,omitempty"`
	// Announcements is empty while all listeners have the patterns in force.
	Announcements []Announcement `json:"claims,omitempty"`
}

// Announcement says that a listener runs, and which patterns it has.
type Announcement struct {
	ID     string `json:"id"`
	Node   Text   `json:"node"`
	Layout Layout `json:"layout"`
	// Renewed is a Unix time in milliseconds, by the listener's clock. Other listeners only watch it change.
	Renewed int64 `json:"renewed"`
	// Purge is not 0 while the listener removes old values. It tells its attempts apart.
	Purge int64 `json:"purge,omitempty"`
}

// Decode returns nil for anything but a record.
func Decode(b []byte) (r *Record) {
	if json.Unmarshal(b, &r) != nil {
		return nil
	}
	return r
}

// Encode is the inverse of Decode.
func (r *Record) Encode() []byte {
	b, _ := json.Marshal(r) // only a Reserve that is no number could fail, and no pattern has one
	return b
}

// Disputes returns the keys for which the record and the given layouts have more than one place.
func (r *Record) Disputes(more ...Layout) Disputes {
	more = append(more, r.InForce)
	for _, c := range r.Announcements {
		more = append(more, c.Layout)
	}
	return Compare(more...)
}

// Stale says where old values may be, in a place that gets keys from elsewhere. That is the whole of
// its cache, or the part with those keys. A cache that no pattern has had yet has only the values of Go code.
func (r *Record) Stale(p Place) (whole, part bool) {
	part = p.Cache == "" || r.InForce.Has(p)
	return !part && slices.Contains(r.Used, p.Cache), part
}

// Difference describes the worst difference between the listeners, or returns "". It is a conflict
// if keys are disputed.
func (r *Record) Difference() (text string, conflict bool) {
	sides := append(slices.Clone(r.Announcements), Announcement{Node: "the cluster", Layout: r.InForce})
	for _, a := range sides {
		for _, b := range sides {
			if slices.Equal(a.Layout, b.Layout) {
				continue
			}
			for _, p := range a.Layout {
				if !b.Layout.Has(p.Place) {
					return fmt.Sprintf("%s has the pattern %s, and %s does not", a.Node, p.Place, b.Node), true
				}
				if text == "" && !slices.Contains(b.Layout, p) {
					text = fmt.Sprintf("%s and %s have different options for the pattern %s", a.Node, b.Node, p.Place)
				}
			}
		}
	}
	return text, false
}

// String returns the place as users write it, in quotes.
func (p Place) String() string { return fmt.Sprintf("%q", p.Unquoted()) }

// Unquoted is String for a log, which adds quotes itself.
func (p Place) Unquoted() string {
	text := string(p.Prefix + "*=" + p.Cache)
	if p.DB != 0 {
		text += fmt.Sprintf(",db=%d", p.DB)
	}
	return text
}
