//go:build long

package daemon

import (
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/session"
)

// A body that is refused takes little more memory than its bytes.
func TestRefusedBodiesTakeLittleMemory(t *testing.T) {
	h := startTestNode(t, "n1").srv.Config.Handler
	channels := repeated(`{"token":"t","user":{"channelPermissions":[`, "{}", "]}}", 1_000_000)
	for what, c := range map[string]struct{ method, path, body, message string }{
		"numbers":        {"POST", "/v1/caches/c", repeated("[", "1", "]", 3_800_000), "1900001 keys is over the limit of 4096"},
		"short keys":     {"POST", "/v1/caches/c", repeated("[", `"a"`, "]", 3_800_000), "keys is over the limit of 4096"},
		"one long key":   {"POST", "/v1/caches/c", `["` + strings.Repeat("K", 3_800_000) + `"]`, "over the limit of 4096"},
		"empty channels": {"PUT", "/v1/sessions", channels, "over the limit of 64 MiB"},
		"as bytes":       {"PUT", "/v1/caches/" + session.DefaultName + "/t", channels, "over the limit of 64 MiB"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(c.method, "http://localhost"+c.path, strings.NewReader(c.body))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		h.ServeHTTP(w, r)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; w.Code != 413 || !strings.Contains(w.Body.String(), c.message) || used > 2*uint64(len(c.body)) {
			t.Errorf("%s: %d bytes were allocated for %d, and the answer is %d %s", what, used, len(c.body), w.Code, w.Body)
		}
	}
}

// The largest sessions that a shop can write are stored, whatever their strings have.
func TestLargeSessionsAreStored(t *testing.T) {
	n := startTestNode(t, "n1")
	const size = cluster.DefaultMaxValue - 200
	for _, doc := range []string{
		repeated(`{"token":"t","user":{"channelPermissions":[`, `{"id":1,"token":"t","code":"c","permissions":[]}`, "]}}", size),
		repeated(`{"token":"t","x":"\\","y":"\"`, "{", `"}`, size),
	} {
		n.want(204, "PUT", "/v1/sessions", doc)
		if n.want(200, "GET", "/v1/sessions/t", "").body != doc {
			t.Error("the session has changed")
		}
	}
}
