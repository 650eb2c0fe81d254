//go:build long

package daemon

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestWriteWithAnIgnoredPartIsRefused(t *testing.T) {
	const (
		secret  = "s3cret"
		value   = "/v1/caches/users/1"
		session = "/v1/sessions/" + secret
		stored  = `{"token":"` + secret + `","id":1,"cacheExpiry":4102444800,"expires":"2100-01-01T00:00:00.000Z"}`
	)
	n := startTestNode(t, "a")
	for _, c := range []struct{ method, path, body, header, want string }{
		{method: "DELETE", path: "/v1/sessions?token=" + secret, want: "DELETE /v1/sessions/{token}"},
		{method: "DELETE", path: "/v1/sessions?" + secret, want: "DELETE /v1/sessions/{token}"},
		{method: "DELETE", path: "/v1/sessions", body: stored, want: "DELETE /v1/sessions/{token}"},
		{method: "DELETE", path: "/v1/sessions", body: strings.Repeat(" ", 5000) + secret, want: "DELETE /v1/sessions/{token}"},
		{method: "DELETE", path: session + "?user=1", want: "no parameter"},
		{method: "PUT", path: "/v1/sessions?ttl=1s", body: stored, want: "no parameter"},
		{method: "DELETE", path: "/v1/caches/users", body: `["1","2"]`, want: "DELETE /v1/caches/{cache}/{key}"},
		{method: "DELETE", path: "/v1/caches/users", body: `[]`, want: "DELETE /v1/caches/{cache}/{key}"},
		{method: "DELETE", path: "/v1/caches/users?key=1", want: "DELETE /v1/caches/{cache}/{key}"},
		{method: "DELETE", path: "/v1/caches/users?key=%zz", want: "DELETE /v1/caches/{cache}/{key}"},
		{method: "DELETE", path: value + "?" + secret, want: "%3F"},
		{method: "DELETE", path: value + "?ttl=1s", want: "no parameter"},
		{method: "DELETE", path: value, header: "If-Match", want: "If-Match"},
		{method: "PUT", path: value + "?ex=60", body: "Bob", want: "ttl"},
		{method: "PUT", path: value + "?ttl=1m&nx", body: "Bob", want: "ttl"},
		{method: "PUT", path: value, body: "Bob", header: "If-None-Match", want: "If-None-Match"},
		{method: "PUT", path: value, body: "Bob", header: "Content-Range", want: "Content-Range"},
	} {
		n.want(204, "PUT", value, "Ada")
		n.want(204, "PUT", "/v1/sessions", stored)
		// Hide the body's length, as a client does that streams it.
		for _, body := range []io.Reader{strings.NewReader(c.body), io.MultiReader(strings.NewReader(c.body))} {
			r, err := http.NewRequest(c.method, n.srv.URL+c.path, body)
			if err != nil {
				t.Fatal(err)
			}
			if c.header != "" {
				r.Header.Set(c.header, "*")
			}
			res, err := n.srv.Client().Do(r)
			if err != nil {
				t.Fatal(err)
			}
			text, _ := io.ReadAll(res.Body)
			_ = res.Body.Close()
			if res.StatusCode != 400 || !strings.Contains(string(text), c.want) || strings.Contains(string(text), secret) {
				t.Fatalf("%s %s %.20s: %d %s, want 400 with %q", c.method, c.path, c.body, res.StatusCode, text, c.want)
			}
		}
		n.want(200, "GET", session, "")
		if got := n.want(200, "GET", value, "").body; got != "Ada" {
			t.Errorf("%s %s has stored %q", c.method, c.path, got)
		}
	}
	n.want(204, "PUT", value+"?%54TL=1m&", "Ada")
	n.want(200, "GET", value+"?any=1", "")
	n.want(204, "DELETE", "/v1/caches/users?", "{ }\n")
	n.want(404, "GET", value, "")
	n.want(204, "DELETE", session, stored)
	n.want(404, "GET", session, "")
}
