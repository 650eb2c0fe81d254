//go:build long

package daemon

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/dashboard"
	"github.com/peercache/peercache/tests/tools/harness"
)

// FuzzParseKeys checks that a list is refused or read exactly.
func FuzzParseKeys(f *testing.F) {
	for _, list := range []string{`["a","b"]`, `[]`, `["\ud800"]`, `["\ufffd\ud83d\ude00"]`, `[null]`, `null`, `["` + "\xff" + `"]`} {
		f.Add([]byte(list))
	}
	f.Fuzz(func(t *testing.T, list []byte) {
		keys, err := parseKeys(list)
		if err != nil {
			return
		}
		var want []string
		if err := json.Unmarshal(list, &want); err != nil || strings.Join(keys, "\x00") != strings.Join(want, "\x00") {
			t.Fatalf("%q: %q, error %v", list, keys, err)
		}
	})
}

// Lists that fill all memory for bodies still get memory for their answers.
func TestLongListsDoNotWaitForEachOther(t *testing.T) {
	a := startTestNode(t, "n1").srv.Config.Handler.(*api)
	if !a.bodies.TryAcquire(maxInFlight/2 - 5) {
		t.Fatal("the memory is not free")
	}
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequest("POST", "http://127.0.0.1/v1/caches/c", strings.NewReader(`["k"]`)))
	if w.Code != http.StatusOK {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
}

// Large answers are written in parts. Four answers of 32 MiB need less memory than one of them.
func TestLargeListsTakeLittleMemory(t *testing.T) {
	harness.Virtual(t, testLargeListsTakeLittleMemory)
}

// counting is an answer that only counts its bytes.
type counting struct {
	*httptest.ResponseRecorder
	bytes int
}

func (c *counting) Write(b []byte) (int, error) {
	c.bytes += len(b)
	return len(b), nil
}

// It runs in virtual time, since a busy machine would exceed the time limits of the server.
func testLargeListsTakeLittleMemory(t *harness.Bubble) {
	n := harness.StartNode(t, "n1", nil, nil)
	a, err := DemoNode.newAPI(n, "", dashboard.Options{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	serve := func(method, path, body string) *counting {
		w := &counting{ResponseRecorder: httptest.NewRecorder()}
		r := httptest.NewRequest(method, "http://127.0.0.1"+path, strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		a.ServeHTTP(w, r)
		return w
	}
	const values = 32
	var keys []string
	for i := range values {
		keys = append(keys, fmt.Sprint("k", i))
		if w := serve("PUT", "/v1/caches/c/"+keys[i], strings.Repeat("x", cluster.DefaultMaxValue)); w.Code != http.StatusNoContent {
			t.Fatalf("PUT: %d", w.Code)
		}
	}
	body, _ := json.Marshal(keys)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			w := serve("POST", "/v1/caches/c", string(body))
			if want := values * cluster.DefaultMaxValue * 4 / 3; w.Code != http.StatusOK || w.bytes < want {
				t.Errorf("%d with %d bytes, want %d", w.Code, w.bytes, want)
			}
		})
	}
	all.Wait()
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > values*cluster.DefaultMaxValue {
		t.Errorf("%d MiB were allocated, want less than 32", used>>20)
	}
}
