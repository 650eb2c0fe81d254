package journal

import (
	"cmp"
	"slices"
	"time"
)

// maxChangeWords bounds the size of one change, in 64-bit words. A larger change invalidates its whole caches instead.
const maxChangeWords = 1024

// change is the beginning or the end of a change of the source. Its lists are never changed in place.
type change struct {
	id       uint64        // random; 0 in an end that belongs to no running change
	lifetime time.Duration // 0: this is an end
	caches   []Name        // the caches that it concerns, which it invalidates entirely if it gets too large
	names    []Name
	shapes   []shape
	why      string // one of DropReasons, if it invalidates whole caches although its writer has not asked for that
}

// shape identifies the fields of the key type that the writer uses for a cache. A replica with other fields encodes the
// same key as a different text.
type shape struct{ cache, fields Name }

// endOf returns a change that invalidates all values of some caches at once. why is one of DropReasons, or empty.
func endOf(caches []Name, why string) change { return change{caches: caches, names: caches, why: why} }

func endOfEverything(why string) change { return endOf([]Name{everything}, why) }

func (c change) words() int { return 2 + len(c.caches) + len(c.names) + 2*len(c.shapes) }

// joinedWith returns a change that invalidates everything that c or other does, and has the longer of their lifetimes.
func (c change) joinedWith(other change) change {
	c.lifetime = max(c.lifetime, other.lifetime)
	c.caches = union(c.caches, other.caches)
	c.names = union(c.names, other.names)
	c.why = cmp.Or(c.why, other.why)
	for _, s := range other.shapes {
		if !slices.Contains(c.shapes, s) {
			c.shapes = append(slices.Clip(c.shapes), s)
		}
	}
	return c
}

// widened returns a change that invalidates the whole caches of c instead of single keys and tags.
func (c change) widened() change {
	c.names, c.shapes, c.why = c.caches, nil, dropOverflow
	return c
}

// within returns a change of at most that many 64-bit words. If c is larger, the result invalidates the whole caches of
// c, or, if that is still too large, all local caches.
func (c change) within(words int) change {
	if c.words() > words {
		c = c.widened()
	}
	if c.words() > words {
		c.caches = []Name{everything}
		c.names = c.caches
	}
	return c
}

// union returns a new, sorted list that has each name once.
func union(lists ...[]Name) []Name {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}
