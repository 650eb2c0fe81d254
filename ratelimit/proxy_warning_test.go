package ratelimit

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestCountingAProxyIsLoggedOnce(t *testing.T) {
	const visitor = "192.0.2.1"
	anonymous := func(*http.Request) string { return "" }
	harness.InBubble(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		for name, c := range map[string]struct {
			key             func(*http.Request) string
			from, forwarded string
			wantLines       int
		}{
			"no key function":          {nil, "10.0.0.1:1", visitor, 1},
			"an empty key":             {anonymous, "127.0.0.1:1", visitor, 1},
			"RemoteIP":                 {RemoteIP, "[fd00::1]:1", visitor, 1},
			"a link-local proxy":       {nil, "169.254.1.1:1", visitor, 1},
			"the shared address space": {nil, "[::ffff:100.64.0.2]:1", visitor, 1},
			"a Unix socket":            {nil, "@", visitor, 1},
			"too many proxies":         {BehindProxies(2), "10.0.0.1:1", visitor, 1},
			"BehindProxies":            {BehindProxies(1), "10.0.0.1:1", visitor, 0},
			"a user":                   {func(*http.Request) string { return "ada" }, "10.0.0.1:1", visitor, 0},
			"no header":                {nil, "10.0.0.1:1", "", 0},
			"a visitor's own header":   {nil, "192.0.2.2:1", visitor, 0},
		} {
			var log strings.Builder
			l := open(t, n, Options{Limit: 100, Per: time.Minute})
			l.log = slog.New(slog.NewTextHandler(&log, nil))
			for range 3 {
				r := httptest.NewRequest(http.MethodGet, "/", nil)
				r.RemoteAddr = c.from
				if c.forwarded != "" {
					r.Header.Set("X-Forwarded-For", c.forwarded)
				}
				l.Middleware(c.key)(emptyPage).ServeHTTP(httptest.NewRecorder(), r)
			}
			if got := strings.Count(log.String(), "BehindProxies"); got != c.wantLines || strings.Contains(log.String(), visitor) {
				t.Errorf("%s: want %d lines without the visitor's address, got %q", name, c.wantLines, log.String())
			}
		}
	})
}
