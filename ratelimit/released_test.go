package ratelimit

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/testdata/v014log"
	"github.com/peercache/peercache/tests/tools/harness"
)

// This release and v0.14.0 take turns on one log, for short and for long runs of calls. Both keep both bounds.
func TestLogIsSharedWithV014(t *testing.T) {
	const per = time.Minute
	for _, limit := range []int{1, 5, 16, 17, 100, 1000} {
		r := rand.New(rand.NewPCG(3, uint64(limit)))
		var e cluster.Entry[[]byte]
		var passed history
		now, gap, old := time.Now(), pace(r, limit, per), true
		for i := range 30000 {
			now = now.Add(gap())
			if r.IntN([]int{2, 20, 2 * limit}[i/1000%3]) == 0 {
				old = !old
			}
			d := demand{calls: 1, limit: limit, per: per}
			var v verdict
			var err error
			if old {
				v.allowed, v.remaining, err = v014log.Admit(&e, now, limit, per)
			} else {
				d.calls, d.resets = min(1+r.IntN(10)/9*r.IntN(20), limit), r.IntN(1000) == 0
				v, err = d.admit(&e, now)
			}
			if d.resets {
				passed = nil
				continue
			}
			if v.allowed {
				passed = append(passed, group{now.Add(per), d.calls})
			}
			if unused := limit - passed.since(now); err != nil || v.remaining > unused || unused-v.remaining >= d.fullGroup() {
				t.Fatalf("%+v gets %+v, %v, with %d unused; v0.14.0: %v", d, v, err, unused, old)
			}
		}
	}
}

// A key fills its log with single calls. After a rollback, it uses 90% of its limit.
func TestRollbackRefusesNoSteadyCaller(t *testing.T) {
	const limit, per = 1000, 24 * time.Hour
	var e cluster.Entry[[]byte]
	now := time.Now()
	for i := range 3 * limit {
		now = now.Add(per / 900)
		var v verdict
		var err error
		if i < maxGroups {
			v, err = admit(&e, now, limit, per)
		} else {
			v.allowed, v.remaining, err = v014log.Admit(&e, now, limit, per)
		}
		if !v.allowed {
			t.Fatalf("call %d gets %+v, %v", i, v, err)
		}
	}
}

func TestKeysAreThoseOfV014(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		passes(t, open(t, n, Options{Limit: 1, Per: time.Minute}), "ada", 1)
		harness.WantKeys(t, harness.OpenBytes(t, n, "ratelimit"), "api:1m0s:_e5DDUC9V97qwYbNl5ADPQ")
	})
}
