package daemon

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/peercache/peercache/cluster"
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

// Large answers are written in parts. Four answers of 32 MiB need less memory than one of them.
func TestLargeListsTakeLittleMemory(t *testing.T) {
	s := startTestNode(t, "n1")
	const values = 32
	var keys []string
	for i := range values {
		keys = append(keys, fmt.Sprint("k", i))
		s.want(204, "PUT", "/v1/caches/c/"+keys[i], strings.Repeat("x", cluster.DefaultMaxValue))
	}
	body, _ := json.Marshal(keys)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			res, err := s.srv.Client().Post(s.srv.URL+"/v1/caches/c", "application/json", strings.NewReader(string(body)))
			if err != nil {
				t.Error(err)
				return
			}
			defer res.Body.Close()
			n, err := io.Copy(io.Discard, res.Body)
			if want := int64(values * cluster.DefaultMaxValue * 4 / 3); err != nil || n < want {
				t.Errorf("%d bytes, want %d: %v", n, want, err)
			}
		})
	}
	all.Wait()
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > values*cluster.DefaultMaxValue {
		t.Errorf("%d MiB were allocated, want less than 32", used>>20)
	}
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
