//go:build long

package cache

import (
	"testing"
)

// The default budget always has the newest 250,000 tags of a cache.
func TestRoomForTags(t *testing.T) {
	forgotten := make(map[uint32]int)
	s, _ := open(t, Config{ForgotTags: func(number uint32, count int) { forgotten[number] += count }})
	count := s.tags.room + 1
	invalidateTags(s, 1, count)
	if len(forgotten) != 1 || forgotten[1] == 0 || count-forgotten[1] < 250_000 {
		t.Errorf("of %d tags these are forgotten, by cache: %v", count, forgotten)
	}
	if !s.InvalidatedIn(1, []uint64{1<<32 | 1}, 1000) || s.InvalidatedIn(2, []uint64{5}, 1) {
		t.Error("a forgotten tag must count in its own cache, and only there")
	}
}

func TestTagsOfManyCachesAreBounded(t *testing.T) {
	s, _ := open(t, Config{Budget: 8 << 20})
	invalidateTags(s, 0, 100)
	for number := range uint32(2 * fullCaches) {
		invalidateTags(s, 1+number, s.tags.room)
	}
	if s.tags.total > fullCaches*s.tags.room || s.tagWatermark(0) != 0 {
		t.Errorf("%d tags, and the watermark of the small cache is %d", s.tags.total, s.tagWatermark(0))
	}
}
