//go:build long

package cache

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// The index follows every way in which an entry comes and goes: listings equal a scan of the slot.
func TestTagIndexFollowsEntries(t *testing.T) {
	const slots, tags = 3, 6
	s, err := New(Config{Budget: 20_000, MaxValue: 100, Clock: func() time.Duration { return 0 }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	rng := rand.New(rand.NewPCG(1, 2))
	for version := uint64(1); version < 20_000; version++ {
		key, slot := rng.IntN(40), rng.IntN(slots)
		ref := Ref{Hash: uint64(key*Slots + slot), Cache: uint32(rng.IntN(2)), Key: fmt.Sprint(key)}
		e := Entry{Kind: Kind(rng.IntN(kindCount)), Version: version, Generation: version, LeaseEnd: time.Hour, Value: make([]byte, 100)}
		for range rng.IntN(3) {
			e.Tags = append(e.Tags, uint64(1+rng.IntN(tags))<<(32*rng.IntN(2))) // some have the bits of no tag
		}
		switch draw := rng.IntN(200); {
		case draw == 0:
			s.DropSlot(slot, OwnedOnly|NearOnly)
		case draw == 1:
			s.RaiseGeneration(ref.Cache, version)
		case draw < 10:
			s.Promote(slot)
		case draw < 30:
			s.Drop(ref, OwnedOnly|NearOnly)
		default:
			e.Tombstone = draw < 50
			e.Negative = draw < 40
			_, _ = s.Put(ref, e) // a copy may find no room
		}
		tag, orNone := uint64(1+rng.IntN(tags))<<(32*rng.IntN(2)), rng.IntN(2) == 0
		var got, want []string
		named := slices.Contains(s.TaggedSlots(ref.Cache, tag, orNone), slot)
		refs, _ := s.AppendTagged(nil, slot, ref.Cache, tag, orNone)
		if len(refs) > 0 && !named {
			t.Fatalf("at version %d, TaggedSlots lacks a slot with %d keys", version, len(refs))
		}
		for _, r := range refs {
			got = append(got, r.Key)
		}
		for _, it := range s.AppendSlot(nil, slot, OwnedOnly|NearOnly) {
			if it.Ref.Cache == ref.Cache && !it.Entry.Tombstone && (slices.Contains(it.Entry.Tags, tag) || orNone && len(it.Entry.Tags) == 0) {
				want = append(want, it.Ref.Key)
			}
		}
		slices.Sort(got)
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Fatalf("at version %d, the listing is %q, want %q", version, got, want)
		}
	}
	if s.Usage(0).Evictions == 0 {
		t.Error("nothing was evicted")
	}
}
