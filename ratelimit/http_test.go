package ratelimit

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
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
	harness.InBubble(t, func(t *testing.T) {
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
		"2001:db8:abcd::42:46001":      "2001:db8:abcd::/64",
		"2001:db8:abcd::42:4600":       "2001:db8:abcd::/64",
		"2001:db8:0:1:2:3:4:5:443":     "2001:db8:0:1::/64",
		"::ffff:192.0.2.1:46001":       "192.0.2.1",
		"64:ff9b::c000:201":            "192.0.2.1",
		"[64:ff9b::192.0.2.2]:46001":   "192.0.2.2",
		"64:ff9b:0:0:1::c000:201":      "64:ff9b::/64",
		"unknown:46001":                "unknown:46001",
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
	harness.InBubble(t, func(t *testing.T) {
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

// net/http cancels a request's context when the client closes its sending half, although it still reads the answer.
func TestSimClientThatHangsUpIsCounted(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		letPass := func(w http.ResponseWriter, r *http.Request, next http.Handler, _ error) { next.ServeHTTP(w, r) }
		checked := 0
		login := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { checked++ })
		var handlers []http.Handler
		for _, n := range s.Cluster(3) {
			l := open(s.T, n.Node, Options{Limit: 5, Per: time.Minute, OnError: letPass})
			handlers = append(handlers, l.Middleware(func(r *http.Request) string { return r.FormValue("user") })(login))
		}
		for i := range 300 {
			ctx, hangUp := context.WithCancel(s.T.Context())
			if i < 150 {
				hangUp()
			}
			time.AfterFunc(time.Microsecond, hangUp) // while the owner is asked
			r := httptest.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprint("/?user=", i/30), nil)
			handlers[i%3].ServeHTTP(httptest.NewRecorder(), r)
		}
		if checked != 50 {
			s.Errorf("%d passwords are checked, want 50", checked)
		}
	})
}

func TestSimOnlyAnOutageIsUnavailable(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		var failure error
		l := open(s.T, nodes[0].Node, Options{Limit: 5, Per: time.Minute, OnError: func(_ http.ResponseWriter, _ *http.Request, _ http.Handler, err error) {
			failure = err
		}})
		if _, err := l.Allow(s.T.Context(), "ada"); err != nil { // so that Reset needs another node, whoever owns the key
			s.T.Fatal(err)
		}
		nodes[1].Freeze()
		nodes[2].Freeze()
		defer nodes[1].Thaw()
		defer nodes[2].Thaw()
		for name, call := range map[string]func(context.Context) error{
			"Allow": func(ctx context.Context) error {
				_, err := l.Allow(ctx, "ada")
				return err
			},
			"Reset": func(ctx context.Context) error { return l.Reset(ctx, "ada") },
		} {
			ctx, cancel := context.WithCancel(s.T.Context())
			time.AfterFunc(time.Millisecond, cancel)
			if err := call(ctx); !errors.Is(err, context.Canceled) || errors.Is(err, cluster.ErrUnavailable) {
				s.Errorf("a canceled %s returns %v", name, err)
			}
		}
		ctx, cancel := context.WithTimeout(s.T.Context(), 20*time.Millisecond)
		defer cancel()
		begun := time.Now()
		l.Middleware(nil)(emptyPage).ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
		if waited := time.Since(begun); !errors.Is(failure, cluster.ErrUnavailable) || waited != 20*time.Millisecond {
			s.Errorf("a request with a deadline gets %v after %v", failure, waited)
		}
	})
}
