package ring

import (
	"cmp"
	"slices"

	"github.com/peercache/peercache/cache"
)

// zoning groups the members into zones, whose members may fail together. A member without a zone is a zone by itself.
type zoning struct {
	of   []int // the zone number of each member
	size []int // the number of members in each zone
}

// zoningOf numbers the zones of the named members. It returns nil if zones make no difference: all members are in one
// zone, or no two share a zone.
func zoningOf(names []string, zones map[string]string) *zoning {
	z, numbers := &zoning{}, make(map[string]int)
	for _, name := range names {
		number, known := numbers[zones[name]]
		if !known || zones[name] == "" {
			number, z.size = len(z.size), append(z.size, 0)
			numbers[zones[name]] = number
		}
		z.of = append(z.of, number)
		z.size[number]++
	}
	if len(z.size) <= 1 || len(z.size) == len(names) {
		return nil
	}
	return z
}

// placeBackups gives each slot one more holder, the one at index level. Each slot continues along the hash ring as it
// does without zones, but skips the members of zones in which it already has a holder.
func (z *zoning) placeBackups(w *walk, level int) {
	limits := z.limits(level + 1)
	for _, slot := range z.fewestChoicesFirst(w, level) {
		has := w.holdersOf(slot)[:level]
		mustDiffer := level < len(z.size)
		fits := func(m uint16) bool {
			return !slices.ContainsFunc(has, func(h uint16) bool { return h == m || mustDiffer && z.of[h] == z.of[m] })
		}
		m, found := uint16(0), false
		for tries := 0; !found && tries < 8*len(z.of); tries++ {
			m = w.step(slot)
			found = fits(m) && w.load[m] < limits[z.of[m]]
		}
		if !found {
			m = leastLoaded(w.load, fits)
		}
		w.give(slot, level, m)
	}
}

func leastLoaded(load []int, fits func(uint16) bool) uint16 {
	best := -1
	for m := range load {
		if fits(uint16(m)) && (best < 0 || load[m] < load[best]) {
			best = m
		}
	}
	return uint16(best)
}

// fewestChoicesFirst returns all slots, starting with those whose holders are in the largest zones. Few members are
// eligible as their next backup, so other slots must not fill those members first.
func (z *zoning) fewestChoicesFirst(w *walk, level int) []int {
	slots, barred := make([]int, cache.Slots), make([]int, cache.Slots)
	for slot := range slots {
		slots[slot] = slot
		for _, h := range w.holdersOf(slot)[:level] {
			barred[slot] += z.size[z.of[h]]
		}
	}
	slices.SortFunc(slots, func(a, b int) int { return cmp.Or(barred[b]-barred[a], a-b) })
	return slots
}

// limits returns, for each zone, how many slots one of its members may hold if each slot has width holders. A zone may
// have only a limited number of each slot's holders, so the other zones share the load that a large zone cannot take.
func (z *zoning) limits(width int) []int {
	most := cache.Slots * (1 + max(width-len(z.size), 0))
	order := make([]int, len(z.size))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return z.size[b] - z.size[a] })
	limits, places, members := make([]int, len(z.size)), cache.Slots*width, len(z.of)
	for _, zone := range order {
		if size := z.size[zone]; places*size > most*members {
			limits[zone] = limitOf(most, size)
			places, members = places-most, members-size
		} else {
			limits[zone] = limitOf(places, members)
		}
	}
	return limits
}
