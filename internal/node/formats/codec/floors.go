package codec

import (
	"slices"

	"github.com/peercache/peercache/cache"
)

// maxNamesForFloors is how many caches a node may know before it stops registering cache names that it learns only
// from watermarks. Watermarks outlive their caches, so each release of an application would otherwise inherit the
// names of all earlier ones.
const maxNamesForFloors = MaxCaches / 16

// floors encodes a slot's watermarks cache by cache. When decoding, they replace the single watermark
// that highestFloor has read.
func (c *coder) floors(f *cache.Floors) {
	if len(list(c, &f.Caches, 2, cache.MaxFloors)) == 0 {
		return
	}
	c.version(&f.Rest)
	addsNames := c.writes || c.caches.Count() < maxNamesForFloors
	var reserved []uint32
	if !addsNames {
		reserved = c.caches.AddReserved()
	}
	unnamed := uint64(0)
	for i := range f.Caches {
		w := &f.Caches[i]
		if addsNames {
			c.cache(&w.Cache)
		} else {
			w.Cache = c.readCache(false)
		}
		c.version(&w.Version)
		if w.Cache == cache.AnyCache {
			unnamed = max(unnamed, w.Version, f.Rest)
		}
	}
	if !c.writes && unnamed > 0 {
		*f = raiseRest(*f, unnamed, reserved)
	}
}

// raiseRest returns a copy of the watermarks f in which that of every cache is at least version. The caches in reserved
// keep their own watermarks.
func raiseRest(f cache.Floors, version uint64, reserved []uint32) cache.Floors {
	raised := cache.Floors{Rest: version}
	for _, number := range reserved {
		raised.Caches = append(raised.Caches, cache.Watermark{Cache: number, Version: f.Of(number)})
	}
	for _, w := range f.Caches {
		if w.Version <= version || slices.Contains(reserved, w.Cache) {
			continue
		}
		if len(raised.Caches) < cache.MaxFloors {
			raised.Caches = append(raised.Caches, w)
		} else {
			raised.Rest = max(raised.Rest, w.Version)
		}
	}
	return raised
}
