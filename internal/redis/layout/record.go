package layout

import (
	"encoding/json"
	"fmt"
	"slices"
)

// The listeners' shared Record is stored in the cache named Cache, under Key.
const (
	Cache = "peercache-redis"
	Key   = "patterns"
)

// Record is the state that a cluster's Redis listeners share to agree on their patterns. All releases read and
// write it, so its JSON may only gain fields.
type Record struct {
	// Founded is when the first listener wrote the record, as a Unix time in nanoseconds. If two clusters
	// merge, the patterns of the older record stay in force.
	Founded int64  `json:"founded"`
	InForce Layout `json:"in_force"`
	// Used lists the caches of all patterns that were ever in force, sorted. They may still hold stale values.
	Used []Text `json:"used,omitempty"`
	// Announcements has the patterns that each listener announces. It is empty while all listeners use the patterns in force.
	Announcements []Announcement `json:"claims,omitempty"`
}

// Announcement is an entry in the shared Record by which a listener says that it is running, and which patterns it has.
type Announcement struct {
	ID     string `json:"id"`
	Node   Text   `json:"node"`
	Layout Layout `json:"layout"`
	// Renewed is when the listener last renewed the announcement, in Unix milliseconds by its own clock.
	// Other listeners only check whether the number changes.
	Renewed int64 `json:"renewed"`
	// Purge is nonzero while the listener removes stale values from its new caches. It numbers the attempts.
	Purge int64 `json:"purge,omitempty"`
}

// Decode parses a stored Record. It returns nil if b does not contain one.
func Decode(b []byte) (r *Record) {
	if json.Unmarshal(b, &r) != nil {
		return nil
	}
	return r
}

// Encode is the inverse of Decode.
func (r *Record) Encode() []byte {
	// Marshal could only fail if a Reserve were NaN or infinite, which no valid pattern allows.
	b, _ := json.Marshal(r)
	return b
}

// Disputes returns the keys on whose cache the patterns in force, the announced ones and the given layouts disagree.
func (r *Record) Disputes(more ...Layout) Disputes {
	more = append(more, r.InForce)
	for _, c := range r.Announcements {
		more = append(more, c.Layout)
	}
	return Compare(more...)
}

// Stale reports where stale values may be when a pattern change moves keys to p's cache. whole means anywhere in
// that cache, and part means only under the moved keys. Both are false for a named cache that no pattern has ever
// used, because it holds only values that Go code has written.
func (r *Record) Stale(p Place) (whole, part bool) {
	part = p.Cache == "" || r.InForce.Has(p)
	return !part && slices.Contains(r.Used, p.Cache), part
}

// Difference describes the most serious difference between the listeners' patterns, or returns "". conflict is true
// if they route keys differently, and false if only their options differ.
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

// String returns the route in the form that users write, PREFIX*=CACHE, in quotes.
func (p Place) String() string { return fmt.Sprintf("%q", p.Unquoted()) }

// Unquoted is String without the quotes, for a logger that adds its own.
func (p Place) Unquoted() string {
	text := string(p.Prefix + "*=" + p.Cache)
	if p.DB != 0 {
		text += fmt.Sprintf(",db=%d", p.DB)
	}
	return text
}
