//go:build long

package daemon

import (
	"fmt"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/session"
)

// repeated returns JSON of about size bytes: a list of one element between two texts.
func repeated(before, element, after string, size int) string {
	return before + strings.Repeat(element+",", size/(len(element)+1)) + element + after
}

// A read of a large session waits until there is memory to decode it. That of a small one does not.
func TestLargeSessionsWaitForMemory(t *testing.T) {
	n := startTestNode(t, "n1")
	n.want(204, "PUT", "/v1/sessions", `{"token":"small"}`)
	n.want(204, "PUT", "/v1/sessions", repeated(`{"token":"large","user":{"channelPermissions":[`, "{}", "]}}", 30_000))
	a := n.srv.Config.Handler.(*api)
	if err := a.answers.Acquire(t.Context(), maxInFlight/2-2<<20); err != nil {
		t.Fatal(err)
	}
	n.want(200, "GET", "/v1/sessions/small", "")
	w := httptest.NewRecorder()
	var read sync.WaitGroup
	read.Go(func() { a.ServeHTTP(w, httptest.NewRequest("GET", "http://localhost/v1/sessions/large", nil)) })
	(&inProcess{t: t}).until("waiting", func() bool { return !a.answers.TryAcquire(0) }) // fails only behind a waiter
	a.answers.Release(maxInFlight/2 - 2<<20)
	if read.Wait(); w.Code != 200 {
		t.Errorf("status %d", w.Code)
	}
}

// A key over the limit is refused before the answer begins, wherever it is in the list.
func TestLongKeyInALaterBatch(t *testing.T) {
	n := startTestNode(t, "n1")
	list := "["
	for i := range batchKeys {
		n.want(204, "PUT", fmt.Sprint("/v1/caches/c/", i), "v")
		list += fmt.Sprintf(`"%d",`, i)
	}
	long := strings.Repeat("k", cluster.MaxKey+1)
	n.wantProblem(413, "too_large", "key 17 of the list is over the limit of 4096", "POST", "/v1/caches/c", list+`"`+long+`"]`)
	n.want(200, "POST", "/v1/caches/c", "["+strings.Repeat(`"a,\",",`, maxListKeys-1)+`"a"]`)
	n.want(200, "POST", "/v1/caches/c", `["`+strings.Repeat(`\u006b`, cluster.MaxKey)+`"]`)
	n.wantProblem(413, "too_large", "over the limit of 4096", "GET", "/v1/where?cache=c&key="+long, "")
}

func TestJSONFromWindows(t *testing.T) {
	n := startTestNode(t, "n1")
	n.want(204, "PUT", "/v1/sessions", "\uFEFF"+`{"token":"t"}`)
	n.want(200, "GET", "/v1/sessions/t", "")
	n.want(200, "POST", "/v1/caches/c", "\uFEFF[\"a\"]\r\n")
	n.want(200, "POST", "/v1/caches/c", "\xff\xfe[\x00]\x00")
	n.want(204, "PUT", "/v1/caches/c/k", "\uFEFFv")
	if got := n.want(200, "GET", "/v1/caches/c/k", "").body; got != "\uFEFFv" {
		t.Errorf("a value has changed to %q", got)
	}
}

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
