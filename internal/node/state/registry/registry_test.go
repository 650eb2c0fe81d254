package registry

import (
	"errors"
	"fmt"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
)

func newTestRegistry(t testing.TB) *Registry {
	t.Helper()
	store, err := cache.New(cache.Config{Budget: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	r := New(1, hlc.New(hlc.Host{}, 1), store)
	for _, name := range []string{"a", "sessions"} {
		if _, err := r.Add([]byte(name)); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// Names can be added up to the limit, and the digest depends only on what was
// cleared.
func TestRegistry(t *testing.T) {
	a, b := newTestRegistry(t), newTestRegistry(t)
	const names = codec.MaxCaches - 100
	for i := range names {
		for r, n := range map[*Registry]int{a: i, b: names - 1 - i} {
			s, err := r.Add(fmt.Append(nil, "cache", n))
			if err != nil || r.Numbered(s.Number) != s || r.Get(s.Name) != s {
				t.Fatalf("%v, %v", s, err)
			}
		}
	}
	if a.Digest() != 0 {
		t.Error("nothing was cleared, and the digest is not zero")
	}
	for i := range 100 {
		for r, n := range map[*Registry]int{a: i, b: 99 - i} {
			s := r.Get(fmt.Sprint("cache", n))
			r.Merge(protocol.Scope{Cache: s.Number}, protocol.Generation{Count: uint64(n + 1), Raiser: 7})
		}
	}
	if a.Digest() != b.Digest() || a.Digest() == 0 {
		t.Errorf("digests are %x and %x", a.Digest(), b.Digest())
	}
	a.Raise(protocol.Scope{Cache: a.Get("cache5").Number}, protocol.Generation{})
	if a.Digest() == b.Digest() {
		t.Error("a clear does not change the digest")
	}
	for i := names; ; i++ {
		if _, err := a.Add(fmt.Append(nil, "cache", i)); err != nil {
			if !errors.Is(err, ErrTooManyCaches) || len(*a.list.Load()) != codec.MaxCaches {
				t.Errorf("%d caches: %v", len(*a.list.Load()), err)
			}
			return
		}
	}
}
