package local

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/registry"
)

// Readers find the keys that stay, while the writer adds and removes others in their chains, and the table grows.
func TestIndexIsReadWhileItChanges(t *testing.T) {
	const staying, passing = 64, 20_000
	x := newIndex[int, int]()
	for key := range staying {
		x.add(key, &record[int]{value: key})
	}
	var over atomic.Bool
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for i := 0; !over.Load(); i++ {
				if r := x.get(i % staying); r == nil || r.value != i%staying {
					t.Errorf("key %d has the record %v", i%staying, r)
					return
				}
			}
		})
	}
	for i := range passing {
		x.add(staying+i, &record[int]{value: staying + i})
		if i%2 == 1 {
			x.remove(staying + i/2)
		}
	}
	over.Store(true)
	readers.Wait()
	for i := range passing {
		r, isRemoved := x.get(staying+i), i < passing/2
		if (r == nil) != isRemoved || r != nil && r.value != staying+i {
			t.Fatalf("key %d has the record %v", staying+i, r)
		}
	}
}

// A hit that found no record during a refresh would wait for a place.
func TestKeyHasARecordWhileThatIsReplaced(t *testing.T) {
	var all records[int, int]
	var meanwhile *record[int]
	all = newRecords[int](2, &holding{isWeighed: true, usage: new(registry.LocalUsage)}, func() time.Duration { return 0 }, func(*record[int]) bool {
		meanwhile = all.get(1)
		return true
	})
	old, larger := new(record[int]), &record[int]{weight: 2}
	all.add(1, 0, old)
	all.add(2, 0, new(record[int]))
	all.add(1, 0, larger)
	if meanwhile != old || all.get(1) != larger || all.index.count != 1 || all.held.entries.Load() != 1 {
		t.Errorf("the key had %v, and has %v among %d records", meanwhile, all.get(1), all.index.count)
	}
}
