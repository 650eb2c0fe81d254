package ends

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
)

func withTable(t *testing.T, f func(*testing.T, *Table)) {
	synctest.Test(t, func(t *testing.T) {
		store, err := cache.New(cache.Config{})
		if err != nil {
			t.Fatal(err)
		}
		store.Close()
		table := NewTable(hlc.New(hlc.Host{}, 1), store, func(uint32) string { return "sessions" })
		table.Keep(true)
		f(t, table)
	})
}

func record(tag, version uint64) Record { return Record{Scope: Scope{Tag: tag}, Version: version} }

func TestEachEndHoldsInAnyOrder(t *testing.T) {
	withTable(t, func(t *testing.T, table *Table) {
		random := rand.New(rand.NewPCG(1, 2))
		for tag := range uint64(500) {
			var want [3]uint64
			for range 4 {
				r, spared := record(tag, 1+random.Uint64N(5)), random.Uint64N(4)
				r.Spared = []Spared{{Hash: spared}}
				table.Merge([]Record{r})
				for hash := range uint64(len(want)) {
					if hash != spared {
						want[hash] = max(want[hash], r.Version)
					}
					if got := table.EndedAt(cache.Ref{Hash: hash}, []uint64{tag}); got != want[hash] {
						t.Fatalf("tag %d: key %d has ended at %d, want %d", tag, hash, got, want[hash])
					}
				}
			}
		}
		changes := table.Changes()
		table.Merge(table.Since(0))
		if echoed := table.Since(changes); len(echoed) > 0 {
			t.Errorf("%d known records would be sent again", len(echoed))
		}
	})
}

func TestRecordsLastWhileAMemberIsMissing(t *testing.T) {
	withTable(t, func(t *testing.T, table *Table) {
		table.Note(record(1, 1))
		time.Sleep(time.Hour)
		table.Keep(false)
		if table.Empty() {
			t.Error("the record is gone before the merge")
		}
		time.Sleep(mergeFor)
		table.Keep(false)
		table.Note(record(2, 1))
		if !table.Empty() {
			t.Error("there are records although nobody is missing")
		}
	})
}

func TestLaterWritesAreAboveAnEnd(t *testing.T) {
	for _, ahead := range []time.Duration{time.Minute, 2 * time.Hour} {
		withTable(t, func(t *testing.T, table *Table) {
			table.Note(record(1, hlc.At(time.Now().Add(ahead))))
			if next, _ := table.clock.Next(0); next <= table.EndedAt(cache.Ref{}, []uint64{1}) {
				t.Errorf("a caller that is %v ahead ends a later login", ahead)
			}
		})
	}
}

func TestRecordsOfOtherSidesOverflow(t *testing.T) {
	withTable(t, func(t *testing.T, table *Table) {
		const last = maxRecords + 1
		for i := range uint64(last) {
			table.Merge([]Record{record(i+1, i+1)})
		}
		if !table.store.InvalidatedIn(0, []uint64{last}, last) {
			t.Error("an end without room is lost")
		}
		table.Trim(func(uint64) { t.Error("records are forgotten during the merge") })
		time.Sleep(mergeFor)
		var floor uint64
		count := table.Trim(func(version uint64) { floor = version })
		if left := len(table.Since(0)); left != Room*3/4 || floor != uint64(count) {
			t.Errorf("%d are forgotten, %d are left, and the floor is %d", count, left, floor)
		}
	})
}
