package ratelimit

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// visit sends a request from an address.
func visit(handler http.Handler, from, target string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, target, nil)
	r.RemoteAddr = from
	handler.ServeHTTP(w, r)
	return w
}

var emptyPage = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})

func TestEmptyKeyCountsForItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := open(t, clustertest.Start(t, 1)[0], Options{Limit: 1, Per: time.Minute})
		handler := l.Middleware(func(r *http.Request) string { return r.FormValue("tenant") })(emptyPage)
		for i, step := range []struct {
			from, tenant string
			want         int
		}{
			{"192.0.2.1:1", "", http.StatusOK},
			{"192.0.2.2:1", "", http.StatusOK},
			{"192.0.2.1:2", "", http.StatusTooManyRequests},
			{"192.0.2.1:1", "acme", http.StatusOK},
			{"[2001:db8::1]:1", "", http.StatusOK},
			{"[2001:db8::2]:1", "", http.StatusTooManyRequests},
		} {
			if got := visit(handler, step.from, "/?tenant="+step.tenant).Code; got != step.want {
				t.Errorf("request %d gets %d; want %d", i, got, step.want)
			}
		}
		if err := l.Reset(t.Context(), "192.0.2.1"); err != nil || visit(handler, "192.0.2.1:3", "/").Code != http.StatusOK {
			t.Errorf("a Reset of the address returns %v, and must lift its lockout", err)
		}
	})
}

func TestIPKey(t *testing.T) {
	for header, want := range map[string]string{
		"":                             "",
		" 192.0.2.1 ":                  "192.0.2.1",
		"forged, 192.0.2.7, 192.0.2.1": "192.0.2.1",
		"192.0.2.7,2001:DB8:0:1::9":    "2001:db8:0:1::/64",
		"[2001:db8:0:1::9]":            "2001:db8:0:1::/64",
		"unknown":                      "unknown",
	} {
		if got := IPKey(header); got != want {
			t.Errorf("%q gives %q; want %q", header, got, want)
		}
	}
}

// Requests go on while another replica hangs. OnError lets them pass.
func TestSimTimeout(t *testing.T) {
	for _, timeout := range []time.Duration{0, 50 * time.Millisecond} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			s.Change = func(c *cluster.Config) { c.RequestTimeout = 0 } // the default
			nodes := s.Cluster(3)
			var failed, late atomic.Int64
			letPass := func(w http.ResponseWriter, r *http.Request, next http.Handler, err error) {
				failed.Add(1)
				if errors.Is(err, cluster.ErrUnavailable) {
					next.ServeHTTP(w, r)
				} else {
					s.Errorf("OnError gets %v", err)
				}
			}
			handler := open(s.T, nodes[0].Node, Options{Limit: 100, Per: time.Minute, Timeout: timeout, OnError: letPass}).Middleware(nil)(emptyPage)
			nodes[2].Freeze()
			var requests sync.WaitGroup
			for i := range 300 {
				requests.Go(func() {
					begun := time.Now()
					if code := visit(handler, fmt.Sprint("192.0.2.", i%20), "/").Code; code != http.StatusOK {
						s.Errorf("a request gets %d", code)
					}
					if time.Since(begun) > 50*time.Millisecond {
						late.Add(1)
					}
				})
				time.Sleep(20 * time.Millisecond)
			}
			requests.Wait()
			nodes[2].Thaw()
			if waits := timeout == 0; waits != (late.Load() > 0) || waits != (failed.Load() == 0) {
				s.Errorf("with a Timeout of %v, %d requests took over 50 ms, and %d went to OnError", timeout, late.Load(), failed.Load())
			}
		})
	}
}

func TestHeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		handler := open(t, clustertest.Start(t, 1)[0], Options{Limit: 2, Per: time.Minute}).Middleware(nil)(emptyPage)
		start := time.Now().Truncate(time.Second).Add(time.Second)
		for _, step := range []struct {
			at              time.Duration
			code, remaining int
			reset           int64 // seconds after the start, rounded up
		}{
			{500 * time.Millisecond, http.StatusOK, 1, 61},
			{10 * time.Second, http.StatusOK, 0, 61},
			{10 * time.Second, http.StatusTooManyRequests, 0, 61}, // from the replica's memory
			{30 * time.Second, http.StatusTooManyRequests, 0, 61},
			{61 * time.Second, http.StatusOK, 0, 70},
		} {
			time.Sleep(time.Until(start.Add(step.at)))
			w := visit(handler, "192.0.2.1:1", "/")
			h := w.Header()
			got := fmt.Sprintln(w.Code, h.Get("X-RateLimit-Limit"), h.Get("X-RateLimit-Remaining"), h.Get("X-RateLimit-Reset"))
			if want := fmt.Sprintln(step.code, 2, step.remaining, start.Unix()+step.reset); got != want {
				t.Errorf("after %v, the status and the headers are %q; want %q", step.at, got, want)
			}
		}
	})
}
