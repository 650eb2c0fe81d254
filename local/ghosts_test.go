package local

import (
	"math"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/state/registry"
)

// A loop over slightly more keys than fit depends on each ghost. With an exact list of ghosts, it misses 20,105 times.
func TestLoopMissesAsWithAnExactListOfGhosts(t *testing.T) {
	const size, keys, reads, exact = 1000, 1100, 60_000, 20_105
	for seed := range uint64(5) {
		var all records
		all.init(size, &holding{usage: new(registry.LocalUsage)}, func() time.Duration { return 0 }, func(*record) bool { return true })
		misses := 0
		for i := range uint64(reads) {
			key := anyKey{hash: ring.Mix(seed<<32 + i%keys + 1)}
			if r := all.index.get(key); r != nil {
				r.isUsed.Store(true)
			} else {
				misses++
				all.add(&record{key: key, weight: 1})
			}
		}
		if misses > exact+exact/50 {
			t.Errorf("seed %d: %d misses are over a fiftieth more than %d", seed, misses, exact)
		}
	}
}

func TestGhostCountsOnceAndWhileItIsRecent(t *testing.T) {
	for _, last := range []uint32{0, math.MaxUint32 - ghostSet - 2} { // the numbers wrap around
		all := ghosts{last: last}
		for hash := range uint64(ghostSet) {
			all.add((hash+100)<<32, ghostSet)
		}
		for hash := range uint64(5) {
			all.add((hash+1)<<32, ghostSet)
		}
		for hash, want := range []bool{false, false, true, true, true, false} {
			hash := uint64(hash+1) << 32
			if first, second := all.take(hash, 3), all.take(hash, 3); first != want || second {
				t.Errorf("after %d ghosts, %x counts: %v, and then %v", last, hash, first, second)
			}
		}
	}
}
