package outbox

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimTagRuleOnACacheWithoutTags(t *testing.T) {
	simulate(t, 1, func(w *world) {
		ctx, r := w.T.Context(), w.open(w.Join("n0"))
		load := func(_ context.Context, key string) (int, error) { return w.db.row(key), nil }
		shared := harness.Open(w.T, r.Node, "shared", cluster.Options[int]{Load: load})
		direct, err := local.New(r.Node, "direct", local.Options[string, int]{Load: load})
		w.expect("local.New", err, nil)
		wrapped, err := local.New(r.Node, "wrapped", local.Options[string, int]{Load: load})
		w.expect("local.New", err, nil)
		r.db.self.Caches = []string{"shared", "direct", "wrapped"}
		caches := []Cache{shared, direct.ByText(), hookedCache{wrapped.ByText(), r}}
		r.follower, err = start(ctx, r.Node, r.db, r.db.self.Follower, caches, w.log.Logger())
		w.expect("start", err, nil)
		w.Settled()
		for _, cache := range []reader{shared, direct, wrapped} {
			for _, row := range []struct {
				kinds  []string
				clears int
			}{{[]string{kindTag}, 1}, {[]string{kindTag, kindKey}, 0}} {
				_, err := cache.Get(ctx, "1")
				w.expect("Get", err, nil)
				before := r.follower.Stats()
				w.db.locked(func() {
					w.db.rows["1"]++
					for _, kind := range row.kinds {
						w.db.add(cache.Name(), kind, "1")
					}
				})
				time.Sleep(2 * time.Second)
				got, _ := cache.Get(ctx, "1")
				after := r.follower.Stats()
				w.expect(cache.Name()+": row, records, clears and failures",
					[]any{got, w.db.backlog(), after.Clears - before.Clears, after.Failures - before.Failures},
					[]any{w.db.row("1"), 0, row.clears, row.clears})
			}
		}
		w.expect("the log names the cause", w.log.Count("have no tags") > 0, true)
	})
}

// coupon is a key whose text is in upper case.
type coupon struct{ code string }

func (c coupon) MarshalText() ([]byte, error) { return []byte(strings.ToUpper(c.code)), nil }

func (c *coupon) UnmarshalText(text []byte) error {
	c.code = string(text)
	return nil
}

func TestSimKeyWhoseTextDiffersFromItsColumn(t *testing.T) {
	simulate(t, 1, func(w *world) {
		ctx, r := w.T.Context(), w.open(w.Join("n0"))
		load := func(_ context.Context, key coupon) (int, error) { return w.db.row(key.code), nil }
		coupons, err := local.New(r.Node, "coupons", local.Options[coupon, int]{Load: load})
		w.expect("local.New", err, nil)
		r.db.self.Caches = []string{"coupons"}
		r.follower, err = start(ctx, r.Node, r.db, r.db.self.Follower, []Cache{coupons.ByText()}, w.log.Logger())
		w.expect("start", err, nil)
		w.Settled()
		for column, clears := range map[string]int{"AB12": 0, "cd34": 1} {
			_, err := coupons.Get(ctx, coupon{column})
			w.expect("Get", err, nil)
			before := r.follower.Stats()
			w.db.locked(func() {
				w.db.rows[column]++
				w.db.add("coupons", kindKey, column)
			})
			time.Sleep(2 * time.Second)
			got, _ := coupons.Get(ctx, coupon{column})
			w.expect(column+": row and clears", []any{got, r.follower.Stats().Clears - before.Clears}, []any{w.db.row(column), clears})
		}
		w.expect("the log names the cause", w.log.Count("MarshalText") > 0, true)
		w.expect("the log has the key", w.log.Count("cd34"), 0)
	})
}
