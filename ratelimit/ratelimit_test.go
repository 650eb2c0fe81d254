package ratelimit

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

func open(t testing.TB, n *cluster.Node, o Options) *Limiter {
	t.Helper()
	l, err := New(n, "api", o)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestBadOptions(t *testing.T) {
	for want, o := range map[string]Options{
		"Limit is 0":       {Per: time.Minute},
		"Per is 60ns":      {Limit: 1, Per: 60},
		"Per is 9000h":     {Limit: 1, Per: 9000 * time.Hour},
		"Timeout is 100ns": {Limit: 1, Per: time.Minute, Timeout: 100},
		"Timeout is -1s":   {Limit: 1, Per: time.Minute, Timeout: -time.Second},
		"needs a node":     {Limit: 1, Per: time.Minute},
	} {
		if _, err := New(nil, "api", o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("New returns %v; want %q", err, want)
		}
	}
}

// There are more limiters than caches can have a reserve.
func TestNamesAndKeysCountApart(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		for i := range 40 {
			l, err := New(n, fmt.Sprint("limit", i), Options{Limit: 1, Per: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			long := strings.Repeat("x", 10000)
			for _, key := range []string{"", "a", long, long + "x"} {
				for _, want := range []bool{true, false} {
					if r, err := l.Allow(t.Context(), key); err != nil || r.Allowed != want {
						t.Fatalf("limiter %d, key of %d bytes: %+v, %v", i, len(key), r, err)
					}
				}
			}
		}
	})
}

func TestRefusalsAreForgottenButStillHold(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		l := open(t, clustertest.Start(t, 1)[0], Options{Limit: 1, Per: time.Minute})
		for i := range maxRefusals + 1 {
			if r, err := l.Allow(t.Context(), fmt.Sprint(i)); !r.Allowed {
				t.Fatal(i, err)
			}
		}
		before := reads(l)
		if r, err := l.Allow(t.Context(), "0"); r.Allowed || err != nil || reads(l) != before+1 {
			t.Errorf("the oldest key gets %+v, %v, after %d reads", r, err, reads(l)-before)
		}
	})
}

func reads(l *Limiter) uint64 {
	stats := l.store.entries.Stats()
	return stats.HitsOwned + stats.HitsNear + stats.HitsPeer + stats.Misses + stats.Writes
}

func TestMiddleware(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		served := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
		expect := func(l *Limiter, code int, retryAfter string) {
			t.Helper()
			w := httptest.NewRecorder()
			l.Middleware(RemoteIP)(served).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
			if w.Code != code || w.Header().Get("Retry-After") != retryAfter {
				t.Errorf("the answer is %d, %v; want %d, %q", w.Code, w.Header(), code, retryAfter)
			}
		}
		strict := open(t, n, Options{Limit: 1, Per: time.Minute})
		var logged strings.Builder
		strict.log = slog.New(slog.NewTextHandler(&logged, nil))
		lenient := open(t, n, Options{Limit: 1, Per: time.Minute, OnError: func(w http.ResponseWriter, r *http.Request, next http.Handler, err error) {
			if errors.Is(err, cluster.ErrClosed) {
				next.ServeHTTP(w, r)
			}
		}})

		expect(strict, http.StatusNoContent, "")
		expect(lenient, http.StatusTooManyRequests, "60")
		time.Sleep(59900 * time.Millisecond)
		expect(strict, http.StatusTooManyRequests, "1")
		time.Sleep(100 * time.Millisecond)
		expect(strict, http.StatusNoContent, "")

		time.Sleep(time.Minute)
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		expect(strict, http.StatusServiceUnavailable, "")
		expect(lenient, http.StatusNoContent, "")
		if !strings.Contains(logged.String(), cluster.ErrClosed.Error()) {
			t.Errorf("the log has %q", logged.String())
		}
	})
}

func TestRemoteIP(t *testing.T) {
	for from, want := range map[string]string{
		"192.0.2.1:4711":           "192.0.2.1",
		"192.0.2.1":                "192.0.2.1",
		"[::ffff:192.0.2.1]:80":    "192.0.2.1",
		"[2001:db8:0:1:2::3]:4711": "2001:db8:0:1::/64",
		"2001:db8:0:1::9":          "2001:db8:0:1::/64",
		"[fe80::1%eth0]:80":        "fe80::/64",
		"@":                        "@",
	} {
		if got := RemoteIP(&http.Request{RemoteAddr: from}); got != want {
			t.Errorf("%s gives %s; want %s", from, got, want)
		}
	}
}

func TestShorterWindowIsNotHeldUpByALongerOne(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		daily, brief := open(t, n, Options{Limit: 5, Per: 24 * time.Hour}), open(t, n, Options{Limit: 5, Per: time.Second})
		for i, l := range []*Limiter{daily, brief, brief, brief, brief, brief, brief, brief} {
			if r, err := l.Allow(t.Context(), "ada"); err != nil || !r.Allowed {
				t.Fatalf("call %d: %+v, %v", i, r, err)
			}
			time.Sleep(2 * time.Second)
		}
	})
}

func TestMiddlewareLimitsAddressesByDefault(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		handler := open(t, clustertest.Start(t, 1)[0], Options{Limit: 1, Per: time.Minute}).Middleware(nil)(http.NotFoundHandler())
		for _, want := range []int{http.StatusNotFound, http.StatusTooManyRequests} {
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
			if w.Code != want {
				t.Errorf("the status is %d, want %d", w.Code, want)
			}
		}
	})
}
