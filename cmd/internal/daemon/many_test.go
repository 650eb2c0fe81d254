package daemon

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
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
