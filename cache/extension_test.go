package cache_test

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cache"
)

func ExampleStore_ExtendLeases() {
	var now atomic.Int64
	store, err := cache.New(cache.Config{Budget: 64 << 20, Clock: func() time.Duration { return time.Duration(now.Load()) }})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer store.Close()
	ref := cache.Ref{Hash: 1, Key: "k"}
	_, _ = store.Put(ref, cache.Entry{Kind: cache.Near, Version: 1, LeaseEnd: 5 * time.Second, Extended: true})

	store.ExtendLeases(0, time.Minute)
	for _, at := range []time.Duration{59 * time.Second, time.Minute} {
		now.Store(int64(at))
		fmt.Println(at, store.Get(cache.Near, ref.Hash, ref.Cache, ref.Key, new(cache.Hit)), store.NearVersion(ref))
	}
	// Output:
	// 59s true 1
	// 1m0s false 1
}
