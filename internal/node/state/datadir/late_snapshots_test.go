//go:build long

package datadir

import (
	"slices"
	"testing"

	"github.com/peercache/peercache/cache"
)

func TestLateFilesExpects(t *testing.T) {
	b, c := need("b", 1, Stopped), need("c", 1, Stopped)
	other := func(why Absence, snapshots ...Need) *History {
		n := manifest("x", 1, Saved).keeps(1, why, snapshots...)
		return &n.History
	}
	for name, x := range map[string]struct {
		events func(*LateSnapshots)
		want   []string
	}{
		"a late node":             {func(*LateSnapshots) {}, []string{"b"}},
		"it has come":             {func(l *LateSnapshots) { l.Member(need("b", 2, MayServe)) }, nil},
		"its name is taken":       {func(l *LateSnapshots) { l.Member(Need{Name: "b", DirID: 7}) }, nil},
		"a day later":             {func(l *LateSnapshots) { l.Prune(LostFor) }, nil},
		"another member is lost":  {func(l *LateSnapshots) { l.Lost(c, 1, 0) }, []string{"c"}},
		"a member expects it too": {func(l *LateSnapshots) { l.Meet(other(Late, b, c), 0) }, []string{"b"}},
		"a member does not":       {func(l *LateSnapshots) { l.Meet(other(Late, c), 0) }, nil},
	} {
		l := NewLateSnapshots('a')
		l.Expect([]Need{b}, Late, 0)
		x.events(&l)
		var h History
		var got []string
		l.Fill(&h, 0)
		for _, e := range h.Expected {
			got = append(got, e.Name)
		}
		if !slices.Equal(got, x.want) {
			t.Errorf("%s: it expects %q, want %q", name, got, x.want)
		}
	}
}

// Another member may still list a node as trusted when this one has seen it return. Its later crash is an ordinary one.
func TestReturnedNodeIsNotTrustedAgain(t *testing.T) {
	l := NewLateSnapshots('a')
	l.Trust([]Need{need("b", 1, Stopped)}, 5, 1, 0)
	var stale History
	l.Fill(&stale, 0)
	returned, crashed := manifest("b", 1, Saved).is(Going), manifest("b", 2, InUse).is(Going)
	l.Returned(&returned)
	l.Meet(&stale, 0)
	if l.Returned(&crashed); l.DropUpTo != 0 {
		t.Errorf("it drops entries up to %d", l.DropUpTo)
	}
}

func TestListingsMiss(t *testing.T) {
	var l, full Listings
	l.add(Listing{Cache: "sessions", Tag: 1, Found: []uint64{10, 11}}, 4)
	l.add(Listing{Cache: "sessions", Tag: 1, OrNone: true, Found: []uint64{10}}, 6)
	l.add(Listing{Cache: "sessions", Tag: 2}, 5)
	for tag := range uint64(maxListedTags + 1) {
		full.add(Listing{Tag: 100 + tag}, 6)
	}
	for name, x := range map[string]struct {
		listings *Listings
		cache    string
		hash     uint64
		tags     []uint64
		want     bool
	}{
		"not found":                  {&l, "sessions", 12, []uint64{3, 1}, true},
		"found":                      {&l, "sessions", 10, []uint64{1}, false},
		"found only before the stop": {&l, "sessions", 11, []uint64{1}, true},
		"listed before the stop":     {&l, "sessions", 12, []uint64{2}, false},
		"without a tag":              {&l, "sessions", 12, nil, true},
		"that in another cache":      {&l, "pages", 12, nil, false},
		"too many tags":              {&full, "sessions", 12, []uint64{3}, true},
	} {
		it := cache.Item{Ref: cache.Ref{Hash: x.hash}, Entry: cache.Entry{Tags: x.tags}}
		if got := x.listings.missed(x.cache, &it, 5); got != x.want {
			t.Errorf("%s: %v, want %v", name, got, x.want)
		}
	}
}
