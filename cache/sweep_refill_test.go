//go:build long

package cache

import (
	"testing"
	"testing/synctest"
	"time"
)

// Carts take 35 % of the memory, and tagged pages 50 %. One tag is invalidated each second, which keeps the sweeper
// resting. Then all pages end, and come back under new keys within 10 s. Eviction does not look for ended entries, so
// it takes carts unless the sweeper has freed the old pages in time.
func TestEndedEntriesDoNotPushOutLiveOnes(t *testing.T) {
	const carts, pages, everyPage = 1, 2, 1 << 40
	value := make([]byte, 1000)
	for name, c := range map[string]struct {
		capacity uint64 // entries
		isByTag  bool
	}{
		"a clear":                     {capacity: 40_000},
		"a shared tag":                {capacity: 40_000, isByTag: true},
		"a clear of a default memory": {capacity: 200_000},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, err := New(Config{Budget: int64(c.capacity) * int64(len(value)+Overhead+tagsOverhead)})
				if err != nil {
					t.Fatal(err)
				}
				defer s.Close()
				var version, generation uint64
				add := func(cacheNumber uint32, count uint64) {
					for range count {
						version++
						e := Entry{Version: version, Value: value}
						if cacheNumber == pages {
							e.Generation, e.Tags = generation, []uint64{version, everyPage}
						}
						put(t, s, Ref{Hash: mix(version), Cache: cacheNumber}, e)
					}
				}
				invalidateOne := func() {
					version++
					s.InvalidateTagIn(pages, version-1, version)
				}
				add(carts, c.capacity*35/100)
				add(pages, c.capacity/2)
				for range 3 {
					invalidateOne()
					time.Sleep(time.Second)
				}
				synctest.Wait()
				version++
				if c.isByTag {
					s.InvalidateTagIn(pages, everyPage, version)
				} else {
					generation++
					clearEverywhere(s, pages, generation)
				}
				for step := range 100 {
					add(pages, c.capacity/2/100)
					if step%10 == 9 {
						invalidateOne()
					}
					time.Sleep(100 * time.Millisecond)
					synctest.Wait()
				}
				if left, want := s.Usage(carts).Entries, int(c.capacity*35/100); left != want {
					t.Errorf("%d of %d carts are lost", want-left, want)
				}
			})
		})
	}
}
