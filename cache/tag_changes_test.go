package cache

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
)

func invalidateTags(s *Store, cacheNumber uint32, count int) {
	for i := range uint64(count) {
		s.InvalidateTagIn(cacheNumber, uint64(cacheNumber)<<32|(i+1), 1000+i)
	}
}

// A reader finds a tag or its watermark, also while tables grow and tags are forgotten.
func TestTagsNeverComeBack(t *testing.T) {
	s, _ := open(t, Config{Budget: 8 << 20})
	var done atomic.Uint64
	var reader sync.WaitGroup
	const count = 3 * MaxTags
	reader.Go(func() {
		for i := uint64(0); done.Load() < count; i++ {
			if n := done.Load(); n > 0 && !s.InvalidatedIn(1, []uint64{i%n + 1}, i%n+1) {
				t.Errorf("tag %d of %d does not count", i%n+1, n)
				return
			}
		}
	})
	for i := range uint64(count) {
		s.InvalidateTagIn(1, i+1, i+1)
		done.Add(1)
	}
	reader.Wait()
}

func TestTagChanges(t *testing.T) {
	from, _ := open(t, Config{Budget: 8 << 20})
	to, _ := open(t, Config{})
	bring := func(since uint64, digests []uint64) int {
		var list []CacheTag
		for shard := range TagShards {
			list = from.AppendTags(list, shard, since, digests[shard])
		}
		list = from.AppendTagWatermarks(list, since)
		for _, x := range list {
			to.InvalidateTagIn(x.Cache, x.Hash, x.Version)
		}
		if !slices.Equal(from.TagDigests(), to.TagDigests()) || from.tagWatermark(1) != to.tagWatermark(1) {
			t.Fatal("the stores differ")
		}
		return len(list)
	}
	invalidateTags(from, 1, 5000)
	if all, again := bring(0, to.TagDigests()), bring(0, to.TagDigests()); all != 5000 || again != 0 {
		t.Errorf("%d tags travel at first, and then %d", all, again)
	}
	since := from.TagChanges()
	from.InvalidateTagIn(1, 1<<32|1, 9000)
	if got := bring(since, make([]uint64, TagShards)); got != 1 {
		t.Errorf("%d tags travel after one change", got)
	}
	invalidateTags(from, 1, 2*MaxTags)
	bring(since, to.TagDigests())
}
