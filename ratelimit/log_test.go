package ratelimit

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

// The log is compared with a list of all calls that have passed.
func TestLogKeepsBothBounds(t *testing.T) {
	const per = time.Minute
	for _, limit := range []int{1, 2, 15, 16, 17, 33, 100, 1000} {
		r := rand.New(rand.NewPCG(1, uint64(limit)))
		var e cluster.Entry[[]byte]
		var passed []time.Time // within per
		var refusedUntil time.Time
		now, gap := time.Now(), per
		for i := range 20000 {
			if i%(2*limit) == 0 {
				gap = 8 * per / time.Duration(limit) >> r.IntN(8)
			}
			now = now.Add(time.Duration(r.Int64N(int64(gap))))
			for len(passed) > 0 && now.Sub(passed[0]) >= per {
				passed = passed[1:]
			}
			if !e.Expires.After(now) {
				e = cluster.Entry[[]byte]{}
			}
			v, err := admit(&e, now, limit, per)
			if v.allowed {
				passed = append(passed, now)
			}
			switch unused := limit - len(passed); {
			case err != nil, unused < 0:
				t.Fatalf("limit %d: %d calls have passed: %v", limit, len(passed), err)
			case v.remaining > unused, (unused-v.remaining)*16 >= limit:
				t.Fatalf("limit %d: %d remain after %d calls", limit, v.remaining, len(passed))
			case v.allowed == now.Before(refusedUntil):
				t.Fatalf("limit %d: allowed is %v, %v before the announced time", limit, v.allowed, refusedUntil.Sub(now))
			case len(e.Value) != min(limit, 16)*12, v.allowed && e.Expires.Sub(now) < per*3/2, e.Expires.Sub(now) > 2*per:
				t.Fatalf("limit %d: the entry has %d bytes, and lives for %v", limit, len(e.Value), e.Expires.Sub(now))
			}
			refusedUntil = v.next
		}
	}
}

func TestDeployChangesTheLimit(t *testing.T) {
	var e cluster.Entry[[]byte]
	start := time.Now()
	for i := range 16 {
		_, _ = admit(&e, start.Add(time.Duration(i)*time.Second), 16, time.Minute)
	}
	now := start.Add(20 * time.Second)
	if v, _ := admit(&e, now, 3, time.Minute); v.allowed || v.next.Sub(start) != 73*time.Second {
		t.Errorf("with a lower limit, allowed is %v until %v", v.allowed, v.next.Sub(start))
	}
	passed := 16
	for range 30 {
		if v, _ := admit(&e, now, 20, time.Second); v.allowed {
			passed++
		}
	}
	if passed != 20 {
		t.Errorf("with a limit of 20, %d calls have passed", passed)
	}
}

func TestForeignValueIsAnError(t *testing.T) {
	later := time.Now().Add(time.Hour)
	for _, e := range []cluster.Entry[[]byte]{
		{Found: true, Value: make([]byte, 12)},
		{Found: true, Value: []byte("7"), Expires: later},
		{Found: true, Value: make([]byte, 17*12), Expires: later},
	} {
		if v, err := admit(&e, time.Now(), 5, time.Minute); v.allowed || !errors.Is(err, errNoLog) {
			t.Errorf("a value of %d bytes: %+v, %v", len(e.Value), v, err)
		}
	}
}
