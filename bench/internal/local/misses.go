package local

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/maypok86/otter/v2"

	"github.com/peercache/peercache/local"
)

// OtterMiss is what the other misses are compared with.
const OtterMiss = "otter's Get, with a TTL"

var missMakers = []maker{
	{"GetOrLoad", func(keys []string) (*store, error) { return openLocalMisses(len(keys), true) }},
	{"Get", func(keys []string) (*store, error) { return openLocalMisses(len(keys), false) }},
	{OtterMiss, openOtterMisses},
}

// MissNames lists the caches whose every get is a miss.
func MissNames() []string { return namesOf(missMakers) }

// misser asks a cache for ever new keys, and checks that each was loaded.
type misser struct{ asked, loaded atomic.Int64 }

func (m *misser) load(_ context.Context, key int64) (int64, error) {
	m.loaded.Add(1)
	return key, nil
}

// filled returns the store of a cache of that size, once it has begun to evict.
func (m *misser) filled(size int, get func(context.Context, int64) (int64, error), closeCache func()) *store {
	ctx, cancel := context.WithCancel(context.Background())
	s := &store{
		get: func(string) bool {
			_, err := get(ctx, m.asked.Add(1))
			return err == nil
		},
		fresh: func() error {
			if asked, loaded := m.asked.Load(), m.loaded.Load(); asked != loaded {
				return fmt.Errorf("%d gets have made %d loads", asked, loaded)
			}
			return nil
		},
		close: func() {
			cancel()
			closeCache()
		},
	}
	for range 2 * size {
		s.get("")
	}
	return s
}

func openLocalMisses(size int, atCallSite bool) (*store, error) {
	n, err := startNode("n0")
	if err != nil {
		return nil, err
	}
	m := new(misser)
	c, err := local.New(n, cacheName, local.Options[int64, int64]{Size: size, Load: m.load})
	if err != nil {
		_ = n.Close()
		return nil, err
	}
	get := c.Get
	if atCallSite {
		get = func(ctx context.Context, key int64) (int64, error) {
			return c.GetOrLoad(ctx, key, func(ctx context.Context) (int64, error) { return m.load(ctx, key) })
		}
	}
	return m.filled(size, get, func() { _ = n.Close() }), nil
}

// openOtterMisses sets the TTL that a local cache has by default.
func openOtterMisses(keys []string) (*store, error) {
	c, err := otter.New(&otter.Options[int64, int64]{MaximumSize: len(keys), ExpiryCalculator: otter.ExpiryWriting[int64, int64](time.Hour)})
	if err != nil {
		return nil, err
	}
	m := new(misser)
	loader := otter.LoaderFunc[int64, int64](m.load)
	get := func(ctx context.Context, key int64) (int64, error) { return c.Get(ctx, key, loader) }
	return m.filled(len(keys), get, func() {}), nil
}
