// Package layout decides which patterns the Redis listeners of a cluster may use. A pattern routes the keys with one
// prefix to a cache. If two listeners routed a key differently, one would serve a value that the other has deleted.
//
// The listeners share one Record, which is stored as an entry in the cluster and lists the patterns in force. A
// listener with other patterns announces them by adding an Announcement, and the other listeners respond with their own.
// While the record routes a key to two different caches, the key is disputed, and no listener serves it. An
// announcement that nobody opposes comes into force once the stale values in its new caches are removed.
//
// record.go defines the record, party.go has the rules by which a listener changes it, and disputes.go finds the
// disputed keys. The package starts no goroutine and reads no clock.
package layout

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Text is a string that survives a JSON round trip byte for byte, even if it is not valid UTF-8.
type Text string

// MarshalText escapes what is not ASCII.
func (t Text) MarshalText() ([]byte, error) {
	quoted := strconv.QuoteToASCII(string(t))
	return []byte(quoted[1 : len(quoted)-1]), nil
}

// UnmarshalText is the inverse of MarshalText.
func (t *Text) UnmarshalText(b []byte) error {
	s, err := strconv.Unquote(`"` + string(b) + `"`)
	*t = Text(s)
	return err
}

// Place routes the keys with one prefix in one database to a cache. An empty Cache means the database's default cache.
type Place struct {
	DB     int  `json:"db,omitempty"`
	Prefix Text `json:"prefix"`
	Cache  Text `json:"cache"`
}

// Pattern routes a key prefix to a cache, and carries that cache's options.
type Pattern struct {
	Place
	KeepDeleted time.Duration `json:"keep_deleted,omitempty"`
	TTL         time.Duration `json:"ttl,omitempty"`
	Reserve     float64       `json:"reserve,omitempty"`
	Tags        Text          `json:"tags,omitempty"`
}

// Layout is the list of a listener's patterns, sorted by database and then with longer prefixes first.
type Layout []Pattern

// New sorts patterns by their database, and longer prefixes first.
func New(patterns []Pattern) Layout {
	return slices.SortedFunc(slices.Values(patterns), func(a, b Pattern) int { return comparePlaces(a.Place, b.Place) })
}

func comparePlaces(a, b Place) int {
	return cmp.Or(cmp.Compare(a.DB, b.DB), cmp.Compare(len(b.Prefix), len(a.Prefix)), cmp.Compare(a.Prefix, b.Prefix))
}

// Find returns the route with the longest prefix that matches the key, or else the database's default route.
func (l Layout) Find(db int, key Text) Place {
	for _, p := range l {
		if p.DB == db && strings.HasPrefix(string(key), string(p.Prefix)) {
			return p.Place
		}
	}
	return Place{DB: db}
}

// Has reports whether the layout has a pattern with exactly this database, prefix and cache.
func (l Layout) Has(place Place) bool {
	return slices.ContainsFunc(l, func(p Pattern) bool { return p.Place == place })
}

// Beyond returns the routes of l that the other layout lacks, in the text form that users write.
func (l Layout) Beyond(other Layout) (places []string) {
	for _, p := range l {
		if !other.Has(p.Place) {
			places = append(places, p.Place.String())
		}
	}
	return places
}

// samePlaces reports whether two layouts route all keys in the same way. Their cache options may differ.
func (l Layout) samePlaces(other Layout) bool {
	return slices.EqualFunc(l, other, func(a, b Pattern) bool { return a.Place == b.Place })
}
