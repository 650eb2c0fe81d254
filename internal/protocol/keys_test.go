//go:build long

package protocol

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/peercache/peercache/cache"
)

// The search has only one key, so it never sees the map.
func TestKeysAreLikeAMap(t *testing.T) {
	var list keys
	want := make(map[cache.Ref]*key)
	r := rand.New(rand.NewPCG(1, 2))
	for step := range 2000 {
		ref := cache.Ref{Key: "abcd"[r.IntN(4):]}
		list.tidy(&key{ref: ref}) // an earlier record of the same key removes nothing
		if list.get(ref) != want[ref] {
			t.Fatalf("step %d: another record of %q", step, ref.Key)
		}
		if want[ref] = list.add(ref); r.IntN(2) == 0 {
			list.tidy(want[ref])
			delete(want, ref)
		}
		got := make(map[cache.Ref]*key)
		for k := range list.all {
			got[k.ref] = k
		}
		if !maps.Equal(got, want) || list.empty() != (len(want) == 0) {
			t.Fatalf("step %d: %v, want %v", step, got, want)
		}
	}
}
