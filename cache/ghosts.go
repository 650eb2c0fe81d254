package cache

import "slices"

// ghosts remembers records that were evicted, by half of their hash. It takes 8 to 15 bytes
// for each record in the shard, which the budget does not count. It is a table of sets of
// 8. A new ghost in a full set replaces the one that is closest to its limit, or furthest
// past it.
//
// A ghost expires after n more evictions from its queue, where n is the length of the other queue.
// So a queue's records and ghosts add up to the number of records in the shard.
type ghosts struct {
	sets []ghostSet
	last [queueCount]uint32 // number of the last eviction from each queue
}

type ghostSet struct {
	ghosts [8]ghost
	ends   [8]ghostEnd // of the ghosts in the same places
}

// ghost has 32 bits of a hash, the number of the eviction, and in the lowest bit the queue. 0 means
// none.
type ghost uint64

const (
	ghostNumbers = 1<<31 - 1
	noGhost      = queueCount
)

// set returns the set of a mixed hash. The upper half of the hash chooses it, so a ghost keeps
// the lower half.
func (g *ghosts) set(hash uint64) *ghostSet {
	return &g.sets[hash>>32*uint64(len(g.sets))>>32]
}

func ghostOf(hash uint64, q queue, number uint32) ghost {
	return ghost(hash<<32 | 1<<32 | uint64(number)<<1 | uint64(q))
}

func (x ghost) queue() queue { return queue(x & 1) }

// past returns how far a ghost is past its limit. It counts while that is negative. lens are the
// lengths of the queues.
func (g *ghosts) past(x ghost, lens [queueCount]int) int {
	age := (g.last[x.queue()] - uint32(x)>>1) & ghostNumbers
	return int(age) - lens[1-x.queue()]
}

// add remembers an eviction.
func (g *ghosts) add(hash uint64, q queue, lens [queueCount]int, end ghostEnd) {
	if records := lens[recent] + lens[frequent]; 2*records > 3*8*len(g.sets) || len(g.sets) == 0 {
		g.sets = make([]ghostSet, records*5/(4*8)+1) // forgets the ghosts of the smaller table
	}
	g.last[q] = (g.last[q] + 1) & ghostNumbers
	hash = mix(hash)
	set := g.set(hash)
	place, worst := 0, 0
	for i, x := range set.ghosts {
		if x == 0 {
			place = i
			break
		}
		if past := g.past(x, lens); i == 0 || past > worst {
			place, worst = i, past
		}
	}
	set.ghosts[place] = ghostOf(hash, q, g.last[q])
	set.ends[place] = end
}

// find returns the set and the place of a hash's ghost, even if that is past its limit. The place is -1 if there is none.
func (g *ghosts) find(hash uint64) (set *ghostSet, place int) {
	if len(g.sets) == 0 {
		return nil, -1
	}
	hash = mix(hash)
	set = g.set(hash)
	return set, slices.IndexFunc(set.ghosts[:], func(x ghost) bool { return x>>32 == ghostOf(hash, 0, 0)>>32 })
}

// take forgets the ghost of a hash and returns its queue. It returns noGhost if there is none,
// or if the ghost is past its limit.
func (g *ghosts) take(hash uint64, lens [queueCount]int) queue {
	set, place := g.find(hash)
	if place < 0 {
		return noGhost
	}
	x := set.ghosts[place]
	set.ghosts[place] = 0
	if g.past(x, lens) >= 0 {
		return noGhost
	}
	return x.queue()
}
