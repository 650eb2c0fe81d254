//go:build long

package daemon

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

func TestMetrics(t *testing.T) {
	s := startTestNode(t, "n1")
	res, err := s.srv.Client().Get(s.srv.URL + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"\npeercache_ready 1\n", fmt.Sprintf("\npeercache_slots_owned %d\n", cache.Slots), "\ngo_goroutines "} {
		if !strings.Contains(string(b), line) {
			t.Errorf("%q is missing in %d bytes", line, len(b))
		}
	}
}

// Metrics name caches and nodes, so they need what all requests need.
func TestMetricsAreGuarded(t *testing.T) {
	s := startTestNode(t, "n1")
	if got := ask(t, s, "/metrics", "evil.example", ""); got != 403 {
		t.Errorf("another host: %d", got)
	}
	token := testsecret.New()
	s.srv.Config.Handler.(*api).token = token
	for given, want := range map[string]int{"": 401, token: 200} {
		if got := ask(t, s, "/metrics", "node.example", given); got != want {
			t.Errorf("with a token of %d bytes: %d, want %d", len(given), got, want)
		}
	}
}
