package registry

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
)

func withRestored(t *testing.T, count int, part float64) *Registry {
	store, err := cache.New(cache.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	r := New(1, hlc.New(hlc.Host{}, 1), store)
	for i := range count {
		r.RestoreReserve(fmt.Sprint("old", i), part)
	}
	return r
}

func TestRestoredReservesCountInNoLimit(t *testing.T) {
	r := withRestored(t, cache.MaxReserves, 0.01)
	for i := range cache.MaxReserves {
		if err := r.Reserve(fmt.Sprint("new", i), 0.01, true); err != nil {
			t.Fatal(err)
		}
	}
	if r.Reserve("one more", 0.01, true) == nil {
		t.Error("the application has more reserves than the limit")
	}
}

func TestRestoredReservesShrinkNoOther(t *testing.T) {
	for story, c := range map[string]struct {
		restored   int
		name       string
		part, want float64
	}{
		"both fit":                   {1, "new", 0.25, 0.5},
		"the cache has a new name":   {1, "new", 0.5, 0.25},
		"nothing is left":            {1, "new", 1, 0},
		"one of two is opened again": {2, "old1", 0.5, 0.5},
	} {
		r := withRestored(t, c.restored, 0.5)
		err := r.Reserve(c.name, c.part, true)
		if got := r.reserves["old0"].part; err != nil || got != c.want {
			t.Errorf("%s: the restored reserve is %v, want %v; error %v", story, got, c.want, err)
		}
	}
}

func TestAbandonedReserveGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := withRestored(t, 0, 0)
		ask := func(name string, own, want bool) {
			t.Helper()
			time.Sleep(time.Second)
			if err := r.Reserve(name, 0.01, own); (err == nil) != want {
				t.Errorf("%s gets %v", name, err)
			}
		}
		for i := range cache.MaxReserves {
			ask(fmt.Sprint("c", i), false, true)
		}
		ask("c0", false, true)
		ask("of a member", false, false)
		ask("own", true, true)
		time.Sleep(abandonedAfter)
		ask("c2", false, true)
		ask("of a member", false, true)
		for name, want := range map[string]bool{"c0": true, "c1": false, "c2": true, "c3": false, "c4": true, "own": true} {
			if _, has := r.reserves[name]; has != want {
				t.Errorf("%s has a reserve: %t", name, has)
			}
		}
	})
}
