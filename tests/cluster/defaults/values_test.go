//go:build long

package defaults

import (
	"context"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

type tenant struct {
	Name      string
	Suspended bool `json:"-"`
}

// masked is written for an API, and cannot be read back.
type masked struct{ Card string }

func (masked) MarshalJSON() ([]byte, error) { return []byte(`{"Card":"****"}`), nil }

// wantRefused opens a cache with the default codec. It must fail and name the field, or succeed if that is "".
func wantRefused[V any](t *harness.Bubble, n *cluster.Node, field string) {
	t.Helper()
	name := reflect.TypeFor[V]().String()
	_, err := cluster.NewCache(n, name, cluster.Options[V]{})
	if field == "" {
		must(t, err)
		return
	}
	wantError(t, err, field, "cluster.JSON", "cluster.AllFields")
	_, err = cluster.NewCache(n, name, cluster.Options[V]{Codec: cluster.JSON[V]()})
	must(t, err)
}

func TestNewCacheRefusesATypeThatLosesAField(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		type private struct {
			Name      string
			suspended bool
		}
		type stamped struct {
			time.Time
			Author string
		}
		type guarded struct {
			sync.Mutex
			mu   sync.RWMutex
			Name string
		}
		type message struct {
			sizeCache     int32
			unknownFields []byte
			Name          string
		}
		wantRefused[tenant](t, n, "Suspended")
		wantRefused[*private](t, n, "suspended")
		wantRefused[map[string][]tenant](t, n, "Suspended")
		wantRefused[struct{ Edited stamped }](t, n, "Edited.Author")
		wantRefused[struct{ Payment masked }](t, n, "no unmarshaler")
		wantRefused[*guarded](t, n, "")
		wantRefused[*message](t, n, "")
		wantRefused[struct{ At time.Time }](t, n, "")
		_, _, _ = private{}.suspended, &new(guarded).mu, message{sizeCache: 1, unknownFields: nil} // only reflection uses them
	})
}

// wantUnchanged stores a value. It must fail and leave nothing, or come back as it was.
func wantUnchanged[V any](t *harness.Bubble, n *cluster.Node, v V, refusal string) {
	t.Helper()
	ctx, c := t.Context(), harness.Open(t, n, reflect.TypeFor[V]().String(), cluster.Options[V]{})
	must(t, c.Delete(ctx, "k"))
	errSet := c.Set(ctx, "k", v)
	got, err := c.Get(ctx, "k")
	if refusal == "" {
		if errSet != nil || !reflect.DeepEqual(got, v) {
			t.Errorf("%#v comes back as %#v: %v, %v", v, got, errSet, err)
		}
		return
	}
	wantError(t, errSet, refusal)
	if !cluster.IsMiss(err) || errSet != nil && strings.Contains(errSet.Error(), "secret") {
		t.Errorf("after the error %q, Get returns %#v, %v", errSet, got, err)
	}
	loaded, err := c.GetOrLoad(ctx, "k", func(context.Context) (V, error) { return v, nil })
	if _, errGet := c.Get(ctx, "k"); err != nil || !reflect.DeepEqual(loaded, v) || !cluster.IsMiss(errGet) {
		t.Errorf("a load returns %#v, %v, and then Get returns %v", loaded, err, errGet)
	}
}

func TestSetRefusesWhatWouldComeBackChanged(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		type file struct{ Name string }
		type hook struct{ Target *url.URL }
		wantUnchanged(t, n, file{"secret\xff"}, "Name")
		wantUnchanged(t, n, []string{"a", "secret\xc3"}, "UTF-8")
		wantUnchanged(t, n, map[string]int{"secret\xff": 1}, "UTF-8")
		wantUnchanged(t, n, map[string]any{"name": "secret\xff"}, "UTF-8")
		wantUnchanged(t, n, hook{&url.URL{Scheme: "https", Host: "shop.example", User: url.UserPassword("ada", "secret")}}, "Target.User")
		wantUnchanged(t, n, hook{&url.URL{Scheme: "https", Host: "shop.example"}}, "")
		wantUnchanged(t, n, file{"\ufffd and \\ufffd"}, "")
		wantUnchanged(t, n, "text\xff", "")
	})
}

// wantOwnCopies lets each kind of read on each node spoil its value. No later reader may notice.
func wantOwnCopies[V any](t *harness.Bubble, nodes []*cluster.Node, codec cluster.Codec[V], fresh func() V, spoil func(V)) {
	t.Helper()
	ctx := t.Context()
	name := reflect.TypeFor[V]().String()
	load := func(context.Context) (V, error) {
		time.Sleep(10 * time.Millisecond) // so that callers share the load
		return fresh(), nil
	}
	use := func(call string, v V, err error) {
		if err != nil || !reflect.DeepEqual(v, fresh()) {
			t.Errorf("%s of a %s returns %v, %v", call, name, v, err)
			return
		}
		spoil(v)
	}
	caches := harness.OpenEach(t, nodes, name, cluster.Options[V]{Codec: codec})
	var callers sync.WaitGroup
	for _, c := range slices.Repeat(caches, 4) {
		callers.Go(func() {
			v, err := c.GetOrLoad(ctx, "k", load)
			use("a shared load", v, err)
		})
	}
	callers.Wait()
	for _, c := range slices.Repeat(caches, hotAfter/4) { // the first reads decode, and the last ones copy
		v, err := c.Get(ctx, "k")
		use("Get", v, err)
		v, err = c.GetOrLoad(ctx, "k", load)
		use("GetOrLoad", v, err)
		item, err := c.Read(ctx, "k")
		use("Read", item.Value, err)
		item, err = c.Wait(ctx, "k", cluster.Version{})
		use("Wait", item.Value, err)
		values, err := c.GetMany(ctx, []string{"k"})
		use("GetMany", values["k"], err)
		must(t, c.Edit(ctx, "k", func(e *cluster.Entry[V]) (bool, error) {
			use("Edit", e.Value, nil)
			return false, nil
		}))
		_, err = c.Update(ctx, "k", func(old V, _ bool) (V, error) {
			use("Update", old, nil)
			return old, errDeclined
		})
		wantError(t, err, errDeclined.Error())
	}
}

func TestUnsavedEditReachesNoOtherReader(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		type cart struct{ Articles []string }
		nodes := harness.StartNodes(t, 3, nil)
		wantOwnCopies(t, nodes, nil, func() []int { return []int{1, 2} }, func(v []int) { v[0] = 0 })
		wantOwnCopies(t, nodes, nil, func() []byte { return []byte("tea") }, func(v []byte) { v[0] = 0 })
		wantOwnCopies(t, nodes, nil, func() *struct{ N int } { return &struct{ N int }{1} }, func(v *struct{ N int }) { v.N = 0 })
		wantOwnCopies(t, nodes, nil, func() any { return map[string]any{"a": "b"} }, func(v any) { clear(v.(map[string]any)) })
		wantOwnCopies(t, nodes, cluster.AllFields[cart](), func() cart { return cart{[]string{"tea"}} }, func(v cart) { v.Articles[0] = "" })
	})
}

func TestWaitersShareNoValueThatCannotBeEncoded(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		const query = 100 * time.Millisecond
		ctx, nodes := t.Context(), harness.StartNodes(t, 2, nil)
		load := func(context.Context, string) ([]string, error) {
			time.Sleep(query)
			return []string{"tea\xff"}, nil
		}
		for name, o := range map[string]cluster.Options[[]string]{"plain": {Load: load}, "changing": {Load: load, ChangeTimeout: time.Second}} {
			var callers sync.WaitGroup
			var seen sync.Map
			use := func(v []string, err error) {
				if err != nil || !slices.Equal(v, []string{"tea\xff"}) {
					t.Errorf("%s: got %q, %v", name, v, err)
				} else if _, isShared := seen.LoadOrStore(&v[0], true); isShared {
					t.Errorf("%s: two callers have the same slice", name)
				}
			}
			caches := harness.OpenEach(t, nodes, name, o)
			begun := time.Now()
			for _, c := range slices.Repeat(caches, 10) {
				callers.Go(func() { use(c.Get(ctx, "k")) })
				callers.Go(func() {
					use(c.GetOrLoad(ctx, "k", func(ctx context.Context) ([]string, error) { return load(ctx, "k") }))
				})
				callers.Go(func() {
					values, err := c.GetMany(ctx, []string{"k"})
					use(values["k"], err)
				})
			}
			callers.Wait()
			if took := time.Since(begun); took > 6*query {
				t.Errorf("%s: the callers have queried one after the other, for %v", name, took)
			}
		}
	})
}

func TestRenamedFieldThatMayBeOmitted(t *testing.T) {
	type before struct {
		Name     string
		Disabled bool `json:",omitempty"`
	}
	type after struct {
		Name    string
		Blocked bool `json:",omitempty"`
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx, nodes := t.Context(), harness.StartNodes(t, 2, nil)
		old, c := harness.Open(t, nodes[0], "users", cluster.Options[before]{}), harness.Open(t, nodes[1], "users", cluster.Options[after]{})
		load := func(context.Context) (after, error) { return after{"loaded", true}, nil }
		for stored, want := range map[before]after{{"ada", true}: {"loaded", true}, {"ada", false}: {"ada", false}} {
			must(t, old.Set(ctx, "k", stored))
			if got, err := c.GetOrLoad(ctx, "k", load); got != want {
				t.Errorf("%+v is read as %+v, %v", stored, got, err)
			}
		}
		// Without a loader, the same bytes may only have a field that was removed.
		must(t, old.Set(ctx, "k", before{"ada", true}))
		if got, err := c.Update(ctx, "k", func(v after, _ bool) (after, error) { return v, nil }); got.Name != "ada" {
			t.Errorf("Update returns %+v, %v", got, err)
		}
	})
}

func TestHitThatNeedsNoCopyAllocatesNothing(t *testing.T) {
	type row struct {
		Name    string
		Created time.Time
		Scores  [4]int
	}
	ctx, n := context.Background(), harness.StartNode(t, "solo", nil, nil)
	rows := harness.Open(t, n, "rows", cluster.Options[row]{})
	lists := harness.Open(t, n, "lists", cluster.Options[[]int]{Clone: harness.Sharing[[]int]})
	must(t, rows.Set(ctx, "k", row{Name: "Ada"}), lists.Set(ctx, "k", []int{1}))
	allocs := testing.AllocsPerRun(100, func() {
		_, errRow := rows.Get(ctx, "k")
		_, errList := lists.Get(ctx, "k")
		if errRow != nil || errList != nil {
			t.Error(errRow, errList)
		}
	})
	if allocs > 0 {
		t.Errorf("two hits allocate %v times", allocs)
	}
}
