package local

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/peercache/peercache/internal/node/state/registry"
)

// intKey gives four keys the same hash.
func intKey(key int) anyKey { return anyKey{hash: uint64(key / 4), boxed: key} }

// Readers find the keys that stay, while the writer adds and removes others in their chains, and the table grows.
func TestIndexIsReadWhileItChanges(t *testing.T) {
	const staying, passing = 64, 20_000
	var x index
	x.init()
	for key := range staying {
		x.replace(nil, &record{key: intKey(key)})
	}
	var over atomic.Bool
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for i := 0; !over.Load(); i++ {
				if r := x.get(intKey(i % staying)); r == nil || r.key.boxed != i%staying {
					t.Errorf("key %d has the record %v", i%staying, r)
					return
				}
			}
		})
	}
	for i := range passing {
		x.replace(nil, &record{key: intKey(staying + i)})
		if i%2 == 1 {
			x.remove(x.get(intKey(staying + i/2)))
		}
	}
	over.Store(true)
	readers.Wait()
	for i := range passing {
		r, isRemoved := x.get(intKey(staying+i)), i < passing/2
		if (r == nil) != isRemoved || r != nil && r.key.boxed != staying+i {
			t.Fatalf("key %d has the record %v", staying+i, r)
		}
	}
}

// addRecords adds the keys from first up to end. Those below 64 share one chain.
func addRecords(x *index, first, end int) {
	for key := first; key < end; key++ {
		x.replace(nil, &record{key: chainedKey(key)})
	}
}

func chainedKey(key int) anyKey {
	if key < 64 {
		return anyKey{boxed: key}
	}
	return anyKey{hash: uint64(key), boxed: key}
}

// The readers yield at each record of a long chain, so the index grows under them also on one processor.
func TestReadersFindTheirKeysWhileTheIndexGrows(t *testing.T) {
	for range 20 {
		var x index
		x.init()
		addRecords(&x, 0, 64)
		var over atomic.Bool
		var readers sync.WaitGroup
		for _, key := range []int{0, 31, 63} {
			readers.Go(func() {
				for !over.Load() {
					r := x.search(0, func(r *record) bool {
						runtime.Gosched()
						return r.key.boxed == key
					})
					if r == nil {
						t.Errorf("key %d was not found", key)
						return
					}
				}
			})
		}
		for first := 64; first < 2048; first += 64 {
			runtime.Gosched()
			addRecords(&x, first, first+64)
		}
		over.Store(true)
		readers.Wait()
	}
}

// After a second growth, a reader's side of the records has the chains of other buckets.
func TestReaderLooksAgainAfterAnyGrowth(t *testing.T) {
	for _, end := range []int{128, 256, 512} {
		for key := range 64 {
			var x index
			x.init()
			addRecords(&x, 0, 64)
			grow := sync.OnceFunc(func() { addRecords(&x, 64, end) })
			r := x.search(0, func(r *record) bool {
				grow()
				return r.key.boxed == key
			})
			if r == nil {
				t.Fatalf("key %d was not found while the index grew to %d records", key, end)
			}
		}
	}
}

func TestNextSweepVisitsWhatGrowthHasHidden(t *testing.T) {
	var x index
	x.init()
	addRecords(&x, 0, 64)
	grow := sync.OnceFunc(func() { addRecords(&x, 64, 256) })
	x.buckets.Load().visitPart(0, 1, func(r *record) {
		x.remove(r)
		grow()
	})
	for part := range sweepParts {
		x.buckets.Load().visitPart(part, sweepParts, x.remove)
	}
	if x.count != 0 {
		t.Errorf("%d records are left", x.count)
	}
}

func TestIndexKeepsNoRemovedRecordAfterGrowth(t *testing.T) {
	var x index
	x.init()
	addRecords(&x, 0, 128)
	var removed []weak.Pointer[record]
	for key := 0; key < 64; key += 2 {
		r := x.get(chainedKey(key))
		removed = append(removed, weak.Make(r))
		x.remove(r)
	}
	runtime.GC()
	for i, r := range removed {
		if r.Value() != nil {
			t.Fatalf("the record of key %d is still in memory", 2*i)
		}
	}
	runtime.KeepAlive(&x)
}

// A hit that found no record during a refresh would wait for a place.
func TestKeyHasARecordWhileThatIsReplaced(t *testing.T) {
	var all records
	var meanwhile *record
	all.init(2, &holding{isWeighed: true, usage: new(registry.LocalUsage)}, func() time.Duration { return 0 }, func(*record) bool {
		meanwhile = all.index.get(intKey(1))
		return true
	})
	old, larger := &record{key: intKey(1), weight: 1}, &record{key: intKey(1), weight: 2}
	all.add(old)
	all.add(&record{key: intKey(2), weight: 1})
	all.add(larger)
	if meanwhile != old || all.index.get(intKey(1)) != larger || all.index.count != 1 || all.held.entries.Load() != 1 {
		t.Errorf("the key had %v, and has %v among %d records", meanwhile, all.index.get(intKey(1)), all.index.count)
	}
}
