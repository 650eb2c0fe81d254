//go:build long

package ratelimit

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestRemainingOfAQuietKey(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		l := open(t, clustertest.Start(t, 1)[0], Options{Limit: 5000, Per: time.Second})
		for i := range 40 {
			if r, err := l.Allow(t.Context(), "ada"); err != nil || i > 0 && r.Remaining != 4998 {
				t.Fatalf("call %d: %+v, %v", i, r, err)
			}
			time.Sleep(time.Second / 2)
		}
	})
}

// inBothPlaces runs a test for a key with an entry, and for one in a bucket. Each of three replicas has a limiter.
func inBothPlaces(t *testing.T, o Options, f func(t *testing.T, limiters []*Limiter)) {
	for _, full := range []bool{false, true} {
		t.Run(fmt.Sprint("full reserve: ", full), func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				o.Reserve = tinyReserve
				var limiters []*Limiter
				for _, n := range s.Cluster(3) {
					limiters = append(limiters, open(s.T, n.Node, o))
				}
				if full {
					fillReserve(s.T, limiters[0], time.Hour)
				}
				f(s.T, limiters)
				if inBucket := limiters[0].store.buckets.Stats().Writes > 0; inBucket != full {
					s.Errorf("the key was in a bucket: %v", inBucket)
				}
			})
		})
	}
}

func TestSimAllowN(t *testing.T) {
	inBothPlaces(t, Options{Limit: 1000, Per: time.Minute}, func(t *testing.T, limiters []*Limiter) {
		for i, step := range []struct {
			n    int
			want Result
		}{
			{0, Result{true, 1000, 0}},
			{600, Result{true, 400, time.Minute}},
			{600, Result{false, 400, 50 * time.Second}},
			{100, Result{true, 300, 0}},
			{0, Result{true, 300, 0}},
			{1000, Result{false, 300, 40 * time.Second}}, // both calls must end
			{300, Result{true, 0, 10 * time.Second}},
		} {
			r, err := limiters[(i+2)%3].AllowN(t.Context(), "ada", step.n)
			r.RetryAfter = r.RetryAfter.Round(5 * time.Second) // in a bucket, calls count a little longer
			if err != nil || r != step.want {
				t.Errorf("step %d, with %d: %+v, %v; want %+v", i, step.n, r, err, step.want)
			}
			time.Sleep(10*time.Second - time.Duration(i/6)*9*time.Second)
		}
		if r, err := limiters[1].AllowN(t.Context(), "ada", 0); err != nil || r.Allowed || r.Remaining != 0 || r.RetryAfter <= 0 {
			t.Errorf("a look at a used-up limit gets %+v, %v", r, err)
		}
		for _, n := range []int{-1, 1001} {
			if r, err := limiters[0].AllowN(t.Context(), "bob", n); r.Allowed || err == nil || !strings.Contains(err.Error(), fmt.Sprint("n is ", n)) {
				t.Errorf("%d gets %+v, %v", n, r, err)
			}
		}
	})
}

func TestSimReset(t *testing.T) {
	inBothPlaces(t, Options{Limit: 4, Per: 24 * time.Hour}, func(t *testing.T, limiters []*Limiter) {
		for _, l := range limiters { // each remembers the refusals
			passes(t, l, "ada", 5)
			passes(t, l, "bob", 5)
		}
		if err := limiters[1].Reset(t.Context(), "ada"); err != nil {
			t.Fatal(err)
		}
		if passes(t, limiters[1], "ada", 1) != 1 {
			t.Error("the replica that has reset the key refuses it")
		}
		time.Sleep(time.Second)
		for i, l := range limiters {
			if ada, bob := passes(t, l, "ada", 1), passes(t, l, "bob", 1); ada != 1 || bob != 0 {
				t.Errorf("on replica %d, %d calls of the reset key pass, and %d of another", i, ada, bob)
			}
		}
		if passes(t, limiters[0], "ada", 1) != 0 {
			t.Error("the reset key has no limit")
		}
	})
}

func TestResetAndLookTakeNoRoom(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		l := open(t, n, Options{Limit: 1, Per: time.Minute})
		_, err := l.AllowN(t.Context(), "ada", 0)
		if err := errors.Join(err, l.Reset(t.Context(), "ada")); err != nil {
			t.Fatal(err)
		}
		if writes, reserves := l.store.entries.Stats().Writes, node.Of(n).Caches.OwnReserves(); writes > 0 || reserves["ratelimit-overflow"] > 0 {
			t.Errorf("there are %d writes, and the reserves %v", writes, reserves)
		}
		if err := errors.Join(n.Close(), l.Reset(t.Context(), "ada")); !errors.Is(err, cluster.ErrClosed) {
			t.Errorf("on a closed node, Reset returns %v", err)
		}
	})
}

func TestRefusalOutlastsAnOutage(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		o := Options{Limit: 2, Per: time.Minute}
		l := open(t, n, o)
		passes(t, l, "ada", 2)
		passes(t, l, "bob", 2)
		err := open(t, n, o).Reset(t.Context(), "bob")
		time.Sleep(10 * time.Second)
		passes(t, l, "bob", 1)
		if err := errors.Join(err, n.Close()); err != nil {
			t.Fatal(err)
		}
		if r, err := l.Allow(t.Context(), "ada"); err != nil || r != (Result{RetryAfter: 50 * time.Second}) {
			t.Errorf("a refused key gets %+v, %v", r, err)
		}
		if r, err := l.Allow(t.Context(), "bob"); !errors.Is(err, cluster.ErrClosed) {
			t.Errorf("a key that was reset gets %+v, %v", r, err)
		}
	})
}

func TestPlansShareACount(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		free, paid := open(t, n, Options{Limit: 10, Per: time.Hour}), open(t, n, Options{Limit: 100, Per: time.Hour})
		if before, after, back := passes(t, free, "ada", 20), passes(t, paid, "ada", 200), passes(t, free, "ada", 1); before != 10 || after != 90 || back != 0 {
			t.Errorf("%d, %d and %d calls pass", before, after, back)
		}
	})
}
