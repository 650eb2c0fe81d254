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
