package layout

import (
	"slices"
	"strings"
)

// Disputes are the keys that some layouts put into different places. It is empty if there are none.
type Disputes []region

// region has the keys with a prefix, but for those of a region with a longer one.
type region struct {
	Place    // without a Cache
	disputed bool
}

// Compare returns the disputes between layouts.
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

// Has reports whether a key is disputed.
func (d Disputes) Has(db int, key []byte) bool {
	for _, r := range d {
		if r.DB == db && len(key) >= len(r.Prefix) && string(key[:len(r.Prefix)]) == string(r.Prefix) {
			return r.disputed
		}
	}
	return false
}

// HasPrefix reports whether any key with a prefix is disputed.
func (d Disputes) HasPrefix(db int, prefix []byte) bool {
	return d.Has(db, prefix) || slices.ContainsFunc(d, func(r region) bool {
		return r.disputed && r.DB == db && strings.HasPrefix(string(r.Prefix), string(prefix))
	})
}

// Places returns the places that a layout has for the disputed keys.
func (d Disputes) Places(l Layout) (places []Place) {
	for _, r := range d {
		if p := l.Find(r.DB, r.Prefix); r.disputed && !slices.Contains(places, p) {
			places = append(places, p)
		}
	}
	return places
}
