//go:build long

package daemon

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
)

// FuzzPutSession checks that any body is refused with a problem, or stored and returned as
// it is.
func FuzzPutSession(f *testing.F) {
	for _, doc := range []string{
		`{"token":"t"}`, `{"token":"t","expires":null,"x":[{}]}`, `{"token":"\ud800"}`, `{}`, `null`, `[`, `{"token":"t","user":{"id":1e99}}`,
	} {
		f.Add([]byte(doc))
	}
	n := startTestNode(f, "n1")
	h := n.srv.Config.Handler
	f.Fuzz(func(t *testing.T, doc []byte) {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodPut, "http://localhost/v1/sessions", bytes.NewReader(doc)))
		if w.Code != http.StatusNoContent {
			var p problem
			if err := json.Unmarshal(w.Body.Bytes(), &p); err != nil || w.Code != 400 && w.Code != 413 || p.Code == "" || p.Message == "" {
				t.Fatalf("%q: %d %s", doc, w.Code, w.Body)
			}
			return
		}
		doc = bytes.TrimPrefix(doc, []byte("\uFEFF"))
		var s struct {
			Token string `json:"token"`
		}
		// To the shop, "Token" is another field than "token". encoding/json treats them as
		// equal in a struct, but not in a map.
		var fields map[string]json.RawMessage
		if err := json.Unmarshal(doc, &fields); err != nil {
			t.Fatalf("%q was stored: %v", doc, err)
		}
		if err := json.Unmarshal(fields["token"], &s.Token); err != nil {
			t.Fatalf("%q was stored: %v", doc, err)
		}
		w = httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/v1/sessions/"+percent(s.Token), nil))
		if w.Code == http.StatusNotFound && fields["expires"] != nil {
			return // the session has ended
		}
		if w.Code != http.StatusOK || w.Body.String() != string(doc) {
			t.Fatalf("%q: %d %s", doc, w.Code, w.Body)
		}
	})
}
