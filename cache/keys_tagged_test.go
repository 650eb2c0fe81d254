package cache

import (
	"testing"
	"time"
)

func TestUnlistedCopyIsNotExtended(t *testing.T) {
	s, err := New(Config{Budget: 64 << 20, Clock: func() time.Duration { return time.Minute }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ref := Ref{Key: "k"}
	s.ExtendLeases(0, time.Hour)
	if _, err := s.Put(ref, Entry{Kind: Near, Version: 1, Tags: []uint64{7}, LeaseEnd: time.Second, Extended: true}); err != nil {
		t.Fatal(err)
	}
	for _, until := range []time.Duration{time.Hour, time.Minute} {
		s.ExtendLeases(0, until)
		keys, _ := s.AppendTagged(nil, 0, 0, 7, false)
		s.ExtendLeases(0, time.Hour)
		want := until > time.Minute
		if hit := s.Get(Near, ref.Hash, ref.Cache, ref.Key, new(Hit)); hit != want || (len(keys) == 1) != want {
			t.Errorf("extended until %v: %d keys are listed, and a later read hits: %t", until, len(keys), hit)
		}
	}
}
