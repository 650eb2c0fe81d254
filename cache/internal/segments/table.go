package segments

import "math/rand/v2"

// table finds the frames of a group by their IDs. It is a hash table with linear probing. Go's map would take
// up to twice the memory, would never shrink, and would give the collector pointers to follow.
type table struct {
	places []place // the buckets; at least a fifth of them are empty
	count  int
	// multiplier is a random odd factor of the hash function, so that nobody can choose IDs that collide.
	multiplier uint32
}

// place is one bucket of a table. The zero value is an empty bucket.
type place struct {
	id    uint32
	after address // the frame's address plus 1, so that 0 means empty
}

// home returns the index of the bucket at which probing for an ID begins.
func (t *table) home(id uint32) int {
	return int(uint64(id*t.multiplier) * uint64(len(t.places)) >> 32)
}

func (t *table) next(i int) int {
	if i+1 == len(t.places) {
		return 0
	}
	return i + 1
}

// search returns the index of the bucket that holds an ID, or of the empty bucket where it belongs. The table must have buckets.
func (t *table) search(id uint32) int {
	i := t.home(id)
	for t.places[i].after != 0 && t.places[i].id != id {
		i = t.next(i)
	}
	return i
}

func (t *table) get(id uint32) (at address, ok bool) {
	if t.count == 0 {
		return 0, false
	}
	p := t.places[t.search(id)]
	return p.after - 1, p.after != 0
}

// add adds an ID that the table does not have.
func (t *table) add(id uint32, at address) {
	t.count++
	if 5*t.count > 4*len(t.places) {
		t.resize()
	}
	t.set(id, at)
}

// set changes the address of an ID.
func (t *table) set(id uint32, at address) { t.places[t.search(id)] = place{id, at + 1} }

// remove removes an ID that the table has. It shifts later buckets back, so that no probe stops early at the gap.
func (t *table) remove(id uint32) {
	gap := t.search(id)
	for i := t.next(gap); t.places[i].after != 0; i = t.next(i) {
		if t.distance(t.home(t.places[i].id), i) >= t.distance(gap, i) {
			t.places[gap] = t.places[i]
			gap = i
		}
	}
	t.places[gap] = place{}
	t.count--
	switch {
	case t.count == 0:
		t.places = nil
	case 4*t.count < len(t.places)-minPlaces:
		t.resize()
	}
}

// distance returns how many steps linear probing takes from one bucket to another, wrapping around at the end.
func (t *table) distance(from, to int) int {
	if to < from {
		return to + len(t.places) - from
	}
	return to - from
}

const minPlaces = 4

// resize makes the table about two thirds full.
func (t *table) resize() {
	old := t.places
	t.multiplier = rand.Uint32() | 1
	t.places = make([]place, minPlaces+t.count*3/2)
	for _, p := range old {
		if p.after != 0 {
			t.places[t.search(p.id)] = p
		}
	}
}
