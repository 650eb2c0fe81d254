//go:build long

package calls

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// parcelV2 adds a field to parcelV1. parcelRival adds another one, in another object.
type (
	parcelV1 struct{ Lines []struct{ Price int } }
	parcelV2 struct {
		Lines []struct{ Price, Shipping int }
	}
	parcelRival struct {
		Lines []struct{ Price int }
		Tax   int
	}
)

// parcels is a cache in front of a database.
type parcels[V any] struct {
	*cluster.Cache[V]
	queries atomic.Int64
	during  func() error // runs in each query, if it is not nil
}

func parcelRow[V any](price int) (v V) {
	_ = json.Unmarshal(fmt.Appendf(nil, `{"Lines":[{"Price":%d,"Shipping":5}],"Tax":7}`, price), &v)
	return v
}

func openParcels[V any](t *harness.Bubble, n *cluster.Node) *parcels[V] {
	p := new(parcels[V])
	p.Cache = harness.Open(t, n, "parcels", cluster.Options[V]{TTL: time.Hour, LoadMany: func(_ context.Context, keys []string) (map[string]V, error) {
		p.queries.Add(1)
		time.Sleep(20 * time.Millisecond)
		rows := make(map[string]V)
		for _, key := range keys {
			rows[key] = parcelRow[V](1)
		}
		if p.during != nil {
			return rows, p.during()
		}
		return rows, nil
	}})
	return p
}

func (p *parcels[V]) want(t *harness.Bubble, key, want string, queries int64) {
	t.Helper()
	v, err := p.Get(t.Context(), key)
	if got := fmt.Sprint(v); err != nil || got != want || queries >= 0 && p.queries.Load() != queries {
		t.Errorf("%s: got %s, %v after %d queries, want %s after %d", key, got, err, p.queries.Load(), want, queries)
	}
}

// deploy has the values "0" to "49", which the old version has loaded.
type deploy struct {
	nodes []*cluster.Node
	old   *parcels[parcelV1]
	next  *parcels[parcelV2]
	keys  []string
}

func duringDeploy(t *testing.T, f func(*harness.Bubble, deploy)) {
	harness.Virtual(t, func(t *harness.Bubble) {
		d := deploy{nodes: harness.StartNodes(t, 3, nil)}
		harness.WaitBackedUp(t, 1, d.nodes...)
		d.old, d.next = openParcels[parcelV1](t, d.nodes[0]), openParcels[parcelV2](t, d.nodes[1])
		for i := range 50 {
			d.keys = append(d.keys, fmt.Sprint(i))
		}
		if _, err := d.old.GetMany(t.Context(), d.keys); err != nil {
			t.Fatal(err)
		}
		f(t, d)
	})
}

func TestAddedFieldIsLoaded(t *testing.T) {
	duringDeploy(t, func(t *harness.Bubble, d deploy) {
		ctx := t.Context()
		d.next.want(t, "0", "{[{1 5}]}", 1)
		_, errUpdate := d.next.Update(ctx, "1", func(v parcelV2, _ bool) (parcelV2, error) { return v, nil })
		errEdit := d.next.Edit(ctx, "2", func(e *cluster.Entry[parcelV2]) (bool, error) { return true, nil })
		_, errOwn := d.next.GetOrLoad(ctx, "3", func(context.Context) (parcelV2, error) { return parcelRow[parcelV2](1), nil })
		got, err := d.next.GetMany(ctx, append(d.keys, "9"))
		if err := errors.Join(errUpdate, errEdit, errOwn, err); err != nil {
			t.Fatal(err)
		}
		for _, key := range d.keys {
			if fmt.Sprint(got[key]) != "{[{1 5}]}" {
				t.Errorf("GetMany has %v for %s", got[key], key)
			}
			d.old.want(t, key, "{[{1}]}", 1)
			d.next.want(t, key, "{[{1 5}]}", 4)
		}
	})
}

func TestAddedFieldIsLoadedOnceForAll(t *testing.T) {
	duringDeploy(t, func(t *harness.Bubble, d deploy) {
		other := openParcels[parcelV2](t, d.nodes[2])
		var readers sync.WaitGroup
		for range 10 {
			readers.Go(func() { d.next.want(t, "0", "{[{1 5}]}", -1) })
			readers.Go(func() { other.want(t, "0", "{[{1 5}]}", -1) })
		}
		readers.Wait()
		if queries := d.next.queries.Load() + other.queries.Load(); queries != 1 {
			t.Errorf("%d queries, want 1", queries)
		}

		hasty, cancel := context.WithCancel(t.Context())
		time.AfterFunc(10*time.Millisecond, cancel)
		readers.Go(func() { _, _ = d.next.Get(hasty, "1") })
		time.Sleep(5 * time.Millisecond)
		d.next.want(t, "1", "{[{1 5}]}", -1)
		readers.Wait()
	})
}

func TestAddedFieldWithoutLoaderIsCounted(t *testing.T) {
	duringDeploy(t, func(t *harness.Bubble, d deploy) {
		plain := &parcels[parcelV2]{Cache: harness.Open(t, d.nodes[1], "parcels", cluster.Options[parcelV2]{})}
		for range 3 {
			plain.want(t, "0", "{[{1 0}]}", 0)
		}
		if s := plain.Stats(); s.Incomplete != 3 || s.Mismatched != 0 {
			t.Errorf("%d incomplete and %d mismatched, want 3 and 0", s.Incomplete, s.Mismatched)
		}
		d.next.want(t, "0", "{[{1 5}]}", 1)
		if unusable := plain.Stats().HitsUnusable; unusable != 1 {
			t.Errorf("%d hits were unusable, want only the one that was loaded again", unusable)
		}
	})
}

func TestAddedFieldIsNeverServedAsZero(t *testing.T) {
	duringDeploy(t, func(t *harness.Bubble, d deploy) {
		if err := d.old.Set(t.Context(), "0", parcelRow[parcelV1](2)); err != nil {
			t.Fatal(err)
		}
		d.next.want(t, "0", "{[{1 5}]}", 1)
		for i, failure := range []error{errors.New("the database is down"), cluster.ErrNotFound} {
			d.next.during = func() error { return failure }
			if v, err := d.next.Get(t.Context(), d.keys[1+i]); !errors.Is(err, failure) {
				t.Errorf("got %v, %v, want the error %q", v, err, failure)
			}
		}
	})
}

func TestAddedFieldsOfTwoVersions(t *testing.T) {
	duringDeploy(t, func(t *harness.Bubble, d deploy) {
		rival := openParcels[parcelRival](t, d.nodes[2])
		for round := range int64(3) {
			d.next.want(t, "0", "{[{1 5}]}", round+1)
			rival.want(t, "0", "{[{1}] 7}", round+1)
		}
	})
}
