//go:build long

package local_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Ten visitors come each second, and each stays for 50 s. So 600 values are alive.
func TestEndedValuesMakeRoom(t *testing.T) {
	for name, c := range map[string]struct{ ttl, clearEvery time.Duration }{
		"they expire":      {ttl: time.Minute},
		"they are cleared": {clearEvery: 20 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
				ideal := new(table)
				small := open(t, n, options{Load: db.load, TTL: c.ttl, Size: 800})
				large := open(t, n, options{Load: ideal.load, TTL: c.ttl, Size: 1 << 20})
				r := rand.New(rand.NewPCG(1, 2))
				for second := range 240 {
					for range 200 {
						visitor := 500 + 10*second - r.IntN(500)
						db.reloaded(t, small, visitor)
						ideal.reloaded(t, large, visitor)
					}
					time.Sleep(time.Second)
					if c.clearEvery > 0 && time.Duration(second)*time.Second%c.clearEvery == 0 {
						_ = small.Clear(t.Context())
					}
				}
				got, least := db.queries.Load(), ideal.queries.Load()
				t.Logf("%d queries, and %d without a limit", got, least)
				if got > least+least/20 {
					t.Error("that is over a twentieth more")
				}
				if evicted := small.Stats().Evictions; evicted > uint64(least/4) {
					t.Errorf("%d values count as evicted, although most had ended", evicted)
				}
			})
		})
	}
}

// wantWithinSize asks for many rows, and compares the memory that the cache keeps with its size.
func wantWithinSize[V any](t *testing.T, keyBytes int, loadErr error, weight int64) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		const size = 4 << 20
		c := open(t, n, local.Options[string, V]{
			Load:    func(context.Context, string) (v V, _ error) { return v, loadErr },
			Weigher: func(V) int64 { return weight },
			Size:    size,
		})
		before := harness.Heap()
		for i := range 20_000 {
			_, _ = c.Get(t.Context(), fmt.Sprint(strings.Repeat("k", keyBytes), i))
		}
		kept := harness.Heap() - before
		t.Logf("%d entries keep %.2f times the size", c.Stats().Entries, float64(kept)/size)
		if kept > size*5/4 || kept < size*3/4 {
			t.Error("that is off by over a quarter")
		}
		_, _ = c.Get(t.Context(), "alive")
	})
}

func TestSizeCountsKeysAndRecords(t *testing.T) {
	t.Run("missing rows with long keys", func(t *testing.T) { wantWithinSize[int](t, 1000, cluster.ErrNotFound, 8) })
	t.Run("missing rows of a large type", func(t *testing.T) { wantWithinSize[[1000]byte](t, 0, cluster.ErrNotFound, 1000) })
	t.Run("rows of a large type", func(t *testing.T) { wantWithinSize[[1000]byte](t, 0, nil, 1000) })
	t.Run("small rows", func(t *testing.T) { wantWithinSize[int](t, 0, nil, 8) })
}

func TestWeigherMayCountRows(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		const size = 1 << 15
		for weight, want := range []int{1 << 14, size} {
			rows := make(map[int]int)
			for key := range size + 1 {
				rows[key] = key
			}
			c, _ := local.New(n, fmt.Sprint("weight", weight), options{
				LoadMany: func(context.Context, []int) (map[int]int, error) { return rows, nil },
				Weigher:  func(int) int64 { return int64(weight) },
				Size:     size,
			})
			_, _ = c.GetMany(t.Context(), numbers(len(rows)))
			if got := c.Stats().Entries; got != want {
				t.Errorf("%d values of weight %d stay, want %d", got, weight, want)
			}
		}
	})
}

func TestExpirationsAreCounted(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c := open(t, n, options{Load: db.load, TTL: time.Second, Size: 2})
		db.reloaded(t, c, 1, 2)
		time.Sleep(time.Second)
		db.reloaded(t, c, 1, 3) // one is replaced, and one makes room
		_ = c.Delete(t.Context(), 3)
		db.reloaded(t, c, 3)
		time.Sleep(3 * time.Minute) // two are swept
		if s := c.Stats(); s.Expirations != 4 || s.Evictions != 0 {
			t.Errorf("%d expirations and %d evictions", s.Expirations, s.Evictions)
		}
	})
}
