package ratelimit

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

const proxyAddress = "10.0.0.1"

func forwarded(lines ...string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.RemoteAddr = proxyAddress + ":4711"
	r.Header["X-Forwarded-For"] = lines
	return r
}

func TestBehindProxies(t *testing.T) {
	const visitor, other = "203.0.113.7", "198.51.100.1"
	for _, row := range []struct {
		n     int
		lines []string
		want  string
	}{
		{1, nil, proxyAddress},
		{1, []string{visitor}, visitor},
		{2, []string{visitor}, proxyAddress},
		{math.MaxInt, []string{visitor, other}, proxyAddress},
		{0, []string{visitor}, proxyAddress},
		{-1, []string{visitor}, proxyAddress},
		{math.MinInt, []string{visitor}, proxyAddress},

		{2, []string{other + ",\t" + visitor + " ," + other}, visitor},
		{2, []string{other + ", " + visitor, other}, visitor},
		{3, []string{other, visitor, other + "," + other}, visitor},
		{1, []string{"", `",,`, ", " + visitor}, visitor},
		{1, []string{strings.Repeat(",", 1<<20) + visitor}, visitor},

		{1, []string{visitor + ":46001"}, visitor},
		{1, []string{"::ffff:" + visitor}, visitor},
		{1, []string{"[2001:DB8::1]"}, "2001:db8::/64"},
		{1, []string{"[2001:db8::1]:443"}, "2001:db8::/64"},
		{1, []string{"fe80::1%eth0"}, "fe80::/64"},
		{1, []string{"[fe80::1%eth0]:443"}, "fe80::/64"},

		// What is no address must not make the search go on into the client's part.
		{1, []string{other + ", unknown"}, proxyAddress},
		{1, []string{other + ", unix:"}, proxyAddress},
		{1, []string{other + ","}, proxyAddress},
		{1, []string{other, ""}, proxyAddress},
		{1, []string{strings.Repeat("1:", 1<<19)}, proxyAddress},
	} {
		if got := BehindProxies(row.n)(forwarded(row.lines...)); got != row.want {
			t.Errorf("with %d, %.60q gives %.60q; want %q", row.n, row.lines, got, row.want)
		}
	}
}

func TestLongHeaderIsNotCopied(t *testing.T) {
	allocations := func(forged ...string) float64 {
		r, key := forwarded(append(forged, "203.0.113.7")...), BehindProxies(1)
		return testing.AllocsPerRun(10, func() { key(r) })
	}
	long := strings.Repeat("192.0.2.1,", 50_000)
	if got, want := allocations(long, long), allocations(); got > want {
		t.Errorf("%v allocations, want %v as for a short header", got, want)
	}
}

// Each row has the lines that reach the application with the i-th of 100 requests.
func TestLimitsBehindProxies(t *testing.T) {
	for name, row := range map[string]struct {
		n, want int
		lines   string
	}{
		"a forger behind nginx":   {1, 10, "192.0.2.%d, 203.0.113.7"},
		"a forger behind HAProxy": {1, 10, "192.0.2.%d\n203.0.113.7"},
		"a forger behind Google":  {2, 10, "192.0.2.%d,203.0.113.7,198.51.100.1"},
		"visitors behind Google":  {2, 100, "203.0.113.%d,198.51.100.1"},
		"ports from CloudFront":   {1, 10, "2001:db8:abcd::42:46%03d"},
	} {
		harness.InBubble(t, func(t *testing.T) {
			passed := 0
			page := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { passed++ })
			handler := open(t, clustertest.Start(t, 1)[0], Options{Limit: 10, Per: time.Minute}).Middleware(BehindProxies(row.n))(page)
			for i := range 100 {
				r := forwarded(strings.Split(fmt.Sprintf(row.lines, i), "\n")...)
				r.Header.Set("X-Real-IP", fmt.Sprint("192.0.2.", i))
				handler.ServeHTTP(httptest.NewRecorder(), r)
			}
			if passed != row.want {
				t.Errorf("%s: %d requests pass, want %d", name, passed, row.want)
			}
		})
	}
}
