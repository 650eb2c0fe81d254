package cache

import (
	"fmt"
	"testing"
	"time"
)

func TestFree(t *testing.T) {
	s, _ := open(t, Config{})
	for i := range uint64(3000) {
		ref := Ref{Hash: mix(i), Key: fmt.Sprint(i)}
		put(t, s, ref, Entry{Kind: Kind(i % kindCount), Version: 1, Value: []byte("v"), LeaseEnd: time.Hour})
		put(t, s, Ref{Hash: mix(^i)}, Entry{Tombstone: true, RaisesFloor: true, Version: 1})
	}
	s.Free()
	check(t, s)
	if st := s.Stats(); st.Bytes != 0 || st.Tombstones != 0 || s.Usage(0) != (Usage{}) {
		t.Errorf("the store has %+v, and the cache %+v", st, s.Usage(0))
	}
	for kind := range Kind(kindCount) {
		if s.index[kind].Load() != nil {
			t.Errorf("the index of %s entries is still there", kind)
		}
		for i := range s.shards {
			if s.shards[i].kinds[kind].chunks != nil {
				t.Fatalf("shard %d still has its queue of %s entries", i, kind)
			}
		}
	}
}
