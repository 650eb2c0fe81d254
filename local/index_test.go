package local

import (
	"sync"
	"sync/atomic"
	"testing"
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
