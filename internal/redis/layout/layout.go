// Package layout decides which patterns the Redis listeners of a cluster may use. A pattern says in which
// cache a key is. If two listeners differed in that, one would serve what the other has deleted.
//
// The listeners share one Record, which is an entry of the cluster. It has the patterns in force. A
// listener with other patterns adds a claim, and the others answer with theirs. While the record has two
// places for a key, no listener serves that key. A claim that nobody opposes comes into force, once the
// old values in its new places are removed.
//
// record.go has the record, party.go the rules by which a listener changes it, and disputes.go finds the
// keys with two places. The package starts no goroutine and reads no clock.
package layout

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Text is a string that keeps all its bytes in JSON.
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

// Place says that the keys of a database with one prefix are in a cache. The zero Cache is the database's own.
type Place struct {
	DB     int  `json:"db,omitempty"`
	Prefix Text `json:"prefix"`
	Cache  Text `json:"cache"`
}

// Pattern is a place with the options of its cache.
type Pattern struct {
	Place
	KeepDeleted time.Duration `json:"keep_deleted,omitempty"`
	TTL         time.Duration `json:"ttl,omitempty"`
	Reserve     float64       `json:"reserve,omitempty"`
	Tags        Text          `json:"tags,omitempty"`
}

// Layout has the patterns of a listener, in the order that New gives them.
type Layout []Pattern

// New sorts patterns by their database, and longer prefixes first.
func New(patterns []Pattern) Layout {
	return slices.SortedFunc(slices.Values(patterns), func(a, b Pattern) int { return comparePlaces(a.Place, b.Place) })
}

func comparePlaces(a, b Place) int {
	return cmp.Or(cmp.Compare(a.DB, b.DB), cmp.Compare(len(b.Prefix), len(a.Prefix)), cmp.Compare(a.Prefix, b.Prefix))
}

// Find returns the place of a key.
func (l Layout) Find(db int, key Text) Place {
	for _, p := range l {
		if p.DB == db && strings.HasPrefix(string(key), string(p.Prefix)) {
			return p.Place
		}
	}
	return Place{DB: db}
}

// Has reports whether a pattern has this place.
func (l Layout) Has(place Place) bool {
	return slices.ContainsFunc(l, func(p Pattern) bool { return p.Place == place })
}

// Beyond returns the places that another layout lacks, as users write them.
func (l Layout) Beyond(other Layout) (places []string) {
	for _, p := range l {
		if !other.Has(p.Place) {
			places = append(places, p.Place.String())
		}
	}
	return places
}

// samePlaces reports whether two layouts differ in options at most.
func (l Layout) samePlaces(other Layout) bool {
	return slices.EqualFunc(l, other, func(a, b Pattern) bool { return a.Place == b.Place })
}
