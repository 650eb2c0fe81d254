package application

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/VictoriaMetrics/fastcache"
	"github.com/maypok86/otter/v2"

	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
)

// The caches that an application can have, beside product.Peercache.
const (
	NoCache   = "no cache"
	Otter     = "otter"
	Fastcache = "fastcache"
)

const (
	// otterOverhead is about what otter's node and table take for an entry with a weight and a time to live.
	otterOverhead = 120
	// fastcacheOverhead is the two lengths before an entry. Its index is outside its budget.
	fastcacheOverhead = 4
)

var errWrongValue = errors.New("application: a hit has the value of another key")

// store is a cache that makes and checks its values.
type store struct {
	overhead int // the bytes that its budget is charged for an entry, beside key and value
	set      func(key string, size int) error
	get      func(key string) (found bool, err error)
	// count returns how many of the keys below a number it has.
	count func(keys int) int
	close func()
}

// kind makes and checks the values of one type.
type kind[V any] struct {
	create func(key string, size int) V
	isOf   func(key string, value V) bool
}

var (
	byteSlices = kind[[]byte]{newBytes, isBytesOf}
	profiles   = kind[*profile]{newProfile, isProfileOf}
)

func (k kind[V]) check(key string, value V) (found bool, err error) {
	if !k.isOf(key, value) {
		return false, errWrongValue
	}
	return true, nil
}

func openStore(s Start) (*store, error) {
	switch {
	case s.Cache == NoCache:
		return &store{get: func(string) (bool, error) { return true, nil }, count: func(int) int { return 0 }}, nil
	case s.Cache == product.Peercache && s.Values.Typed:
		return openPeercache(s, profiles)
	case s.Cache == product.Peercache:
		return openPeercache(s, byteSlices)
	case s.Cache == Otter && s.Values.Typed:
		return openOtter(s, profiles)
	case s.Cache == Otter:
		return openOtter(s, byteSlices)
	case s.Cache == Fastcache:
		return openFastcache(s), nil
	}
	return nil, fmt.Errorf("application: there is no cache %q", s.Cache)
}

func openPeercache[V any](s Start, k kind[V]) (*store, error) {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{Memory: s.Memory})
	if err != nil {
		return nil, err
	}
	c, err := cluster.NewCache(node, "values", cluster.Options[V]{TTL: TTL})
	if err != nil {
		_ = node.Close()
		return nil, err
	}
	return &store{
		overhead: cache.Overhead,
		set:      func(key string, size int) error { return c.Set(ctx, key, k.create(key, size)) },
		get: func(key string) (bool, error) {
			value, err := c.Get(ctx, key)
			if errors.Is(err, cluster.ErrNotFound) {
				return false, nil
			}
			if err != nil {
				return false, err
			}
			return k.check(key, value)
		},
		count: func(int) int { return node.Stats().Store.Owned.Entries },
		close: func() { _ = node.Close() },
	}, nil
}

// openOtter keeps typed values as structs. It takes values of one size only.
func openOtter[V any](s Start, k kind[V]) (*store, error) {
	c, err := otter.New(&otter.Options[string, V]{
		MaximumWeight:    uint64(s.Memory),
		Weigher:          func(string, V) uint32 { return uint32(KeyLen + s.Values.Size + otterOverhead) },
		ExpiryCalculator: otter.ExpiryWriting[string, V](TTL),
	})
	if err != nil {
		return nil, err
	}
	return &store{
		overhead: otterOverhead,
		set: func(key string, size int) error {
			c.Set(key, k.create(key, size))
			return nil
		},
		get: func(key string) (bool, error) {
			value, found := c.GetIfPresent(key)
			if !found {
				return false, nil
			}
			return k.check(key, value)
		},
		count: func(int) int {
			c.CleanUp()
			return c.EstimatedSize()
		},
	}, nil
}

// openFastcache keeps typed values as JSON. It has no time to live.
func openFastcache(s Start) *store {
	c := fastcache.New(int(s.Memory))
	return &store{
		overhead: fastcacheOverhead,
		set: func(key string, size int) error {
			value, err := Values{Size: size, Typed: s.Values.Typed}.Encoded(key)
			if err == nil {
				c.Set([]byte(key), value)
			}
			return err
		},
		get: func(key string) (bool, error) {
			value, found := c.HasGet(nil, []byte(key))
			if !found {
				return false, nil
			}
			if !s.Values.Typed {
				return byteSlices.check(key, value)
			}
			var p profile
			if err := json.Unmarshal(value, &p); err != nil {
				return false, err
			}
			return profiles.check(key, &p)
		},
		// Its own count includes entries that its ring has overwritten.
		count: func(keys int) (present int) {
			for number := range keys {
				if c.Has([]byte(Key(number))) {
					present++
				}
			}
			return present
		},
	}
}
