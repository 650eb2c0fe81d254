package layout

import (
	"slices"
	"strings"
)

// Disputes describes the keys that different layouts route to different caches, or to the same cache by different
// prefixes. It is empty if the layouts agree.
type Disputes []region

// region is the set of keys with one prefix, except those that belong to a region with a longer prefix.
type region struct {
	Place    // only DB and Prefix are set
	disputed bool
}

// Compare returns the keys that the given layouts route differently.
func Compare(layouts ...Layout) (d Disputes) {
	if !slices.ContainsFunc(layouts, func(l Layout) bool { return !l.samePlaces(layouts[0]) }) {
		return nil
	}
	for _, p := range slices.Concat(layouts...) {
		first := layouts[0].Find(p.DB, p.Prefix)
		disputed := slices.ContainsFunc(layouts, func(l Layout) bool { return l.Find(p.DB, p.Prefix) != first })
		d = append(d, region{Place{DB: p.DB, Prefix: p.Prefix}, disputed})
	}
	slices.SortFunc(d, func(a, b region) int { return comparePlaces(a.Place, b.Place) })
	return slices.Compact(d)
}

// Has reports whether the layouts disagree on the route of this key.
func (d Disputes) Has(db int, key []byte) bool {
	for _, r := range d {
		if r.DB == db && len(key) >= len(r.Prefix) && string(key[:len(r.Prefix)]) == string(r.Prefix) {
			return r.disputed
		}
	}
	return false
}

// HasPrefix reports whether the layouts disagree on the route of any key that begins with prefix.
func (d Disputes) HasPrefix(db int, prefix []byte) bool {
	return d.Has(db, prefix) || slices.ContainsFunc(d, func(r region) bool {
		return r.disputed && r.DB == db && strings.HasPrefix(string(r.Prefix), string(prefix))
	})
}

// Places returns the prefixes and caches to which layout l routes the disputed keys.
func (d Disputes) Places(l Layout) (places []Place) {
	for _, r := range d {
		if p := l.Find(r.DB, r.Prefix); r.disputed && !slices.Contains(places, p) {
			places = append(places, p)
		}
	}
	return places
}
