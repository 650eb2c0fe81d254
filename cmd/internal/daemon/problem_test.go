//go:build long

package daemon

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/session"
)

func badRequests(t *testing.T, n *testNode) {
	for _, c := range []struct{ method, path, body, message string }{
		{"PUT", "/v1/sessions", ``, "want a JSON object"},
		{"PUT", "/v1/sessions", `[]`, "want a JSON object"},
		{"PUT", "/v1/sessions", `{"token":5}`, "token is not a string"},
		{"PUT", "/v1/sessions", `{}`, "it has no token"},
		{"GET", "/v1/sessions/", ``, "want /v1/sessions/{token}"},
		{"DELETE", "/v1/sessions/", ``, "want /v1/sessions/{token}"},
		{"PUT", "/v1/caches/c/k?ttl=0", `v`, `ttl is "0"`},
		{"PUT", "/v1/caches/c/k?ttl=0s", `v`, `ttl is "0s"`},
		{"PUT", "/v1/caches/c/k?ttl=-1s", `v`, `ttl is "-1s"`},
		{"PUT", "/v1/caches/c/k?ttl=30", `v`, `ttl is "30"`},
		{"PUT", "/v1/caches/c/k?ttl=", `v`, `ttl is ""`},
		{"PUT", "/v1/caches/c/k?ttl=soon", `v`, `ttl is "soon"`},
		{"PUT", "/v1/caches/c/k?ttl=1e300h", `v`, `ttl is`},
		{"PUT", "/v1/caches/c/k?ttl=1s&ttl=2s", `v`, "more than once"},
		{"PUT", "/v1/caches/c/k?ttl=%zz", `v`, "query"},
		{"PUT", "/v1/caches/c/", `v`, "want /v1/caches/{name}/{key}"},
		{"GET", "/v1/caches/c/", ``, "want /v1/caches/{name}/{key}"},
		{"DELETE", "/v1/caches/c/", ``, "want /v1/caches/{name}/{key}"},
		{"DELETE", "/v1/caches/", ``, "want /v1/caches/{name}"},
		{"GET", "/v1/caches//k", ``, "want /v1/caches/{name}"},
		{"POST", "/v1/caches/c", ``, "want a JSON list"},
		{"POST", "/v1/caches/c", `null`, "want a JSON list"},
		{"POST", "/v1/caches/c", `{"a":1}`, "want a JSON list"},
		{"POST", "/v1/caches/c", `["a",1]`, "want a JSON list"},
		{"POST", "/v1/caches/c", `["a",null]`, "want a JSON list"},
		{"POST", "/v1/caches/c", `["a"] x`, "want a JSON list"},
		{"POST", "/v1/caches/c", "[\"\xff\"]", "want a JSON list"},
		{"POST", "/v1/caches/c", `["a",""]`, "the key is empty"},
		{"POST", "/v1/caches/c", `["a","\ud800"]`, "key 2 of the list is not valid text"},
		{"GET", "/v1/where", ``, "cache is not given"},
		{"GET", "/v1/where?cache=c", ``, "key is not given"},
		{"GET", "/v1/where?cache=c&key=", ``, "key is not given"},
		{"GET", "/v1/where?cache=c&key=a&key=b", ``, "more than once"},
	} {
		n.wantProblem(400, "bad_request", c.message, c.method, c.path, c.body)
	}
	n.want(200, "POST", "/v1/caches/c", `["\ufffd","`+"\uFFFD"+`"]`)
}

func badPaths(t *testing.T, n *testNode) {
	n.want(204, "PUT", "/v1/caches/c/k", "v")
	for _, path := range []string{
		"/v1", "/v1/", "/v2/sessions", "/healthz/", "/v1/members/", "/v1/stats/x", "/v1/caches", "//v1/caches/c/k",
		"/v1//caches/c/k", "/v1/../v1/caches/c/k", "/v1/caches/c/k/", "/v1/caches/c/a/b", "/v1/sessions/a/b", "/favicon.ico",
	} {
		n.wantProblem(404, "no_such_path", "nothing at this path", "GET", path, "")
	}
	for _, c := range []struct{ method, path, allow string }{
		{"POST", "/v1/sessions", "DELETE, PUT"},
		{"PUT", "/v1/sessions/t", "DELETE, GET, HEAD"},
		{"BREW", "/v1/caches/c/k", "DELETE, GET, HEAD, PUT"},
		{"OPTIONS", "/v1/caches/c/k", "DELETE, GET, HEAD, PUT"},
		{"GET", "/v1/caches/c", "DELETE, POST"},
		{"DELETE", "/v1/members", "GET, HEAD"},
		{"POST", "/readyz", "GET, HEAD"},
	} {
		n.wantProblem(405, "method_not_allowed", c.allow, c.method, c.path, "")
		if allow := n.do(c.method, c.path, "").header.Get("Allow"); allow != c.allow {
			t.Errorf("%s %s: Allow is %q", c.method, c.path, allow)
		}
	}
	n.want(200, "GET", "/v1/caches/c/k", "")
}

func largeRequests(t *testing.T, n *testNode) {
	const limit = cluster.DefaultMaxValue
	n.want(204, "PUT", "/v1/caches/c/large", strings.Repeat("x", limit))
	n.want(204, "PUT", "/v1/caches/c/"+strings.Repeat("k", cluster.MaxKey), "v")
	long := `["` + strings.Repeat(`a","`, maxListKeys) + `a"]`
	for _, c := range []struct{ method, path, body, message string }{
		{"PUT", "/v1/caches/c/large", strings.Repeat("x", limit+1), "over the limit of 1048576"},
		{"PUT", "/v1/caches/c/large", strings.Repeat("x", 10*limit), "over the limit of 1048576"},
		{"PUT", "/v1/sessions", strings.Repeat(" ", limit+1), "over the limit of 1048576"},
		{"PUT", "/v1/sessions", `{"token":"` + strings.Repeat("t", cluster.MaxKey+1) + `"}`, "over the limit of 4096"},
		{"PUT", "/v1/caches/c/" + strings.Repeat("k", cluster.MaxKey+1), "v", "over the limit of 4096"},
		{"GET", "/v1/caches/c/" + strings.Repeat("k", cluster.MaxKey+1), "", "over the limit of 4096"},
		{"DELETE", "/v1/sessions/" + strings.Repeat("k", cluster.MaxKey+1), "", "over the limit of 4096"},
		{"PUT", "/v1/caches/" + strings.Repeat("c", 256) + "/k", "v", "over the limit of 255"},
		{"DELETE", "/v1/caches/" + strings.Repeat("c", 256), "", "over the limit of 255"},
		{"POST", "/v1/caches/c", long, "over the limit of 4096"},
		{"POST", "/v1/caches/c", strings.Repeat(" ", maxListBody+1), "over the limit of 4194304"},
		{"POST", "/v1/caches/c", `["` + strings.Repeat("k", cluster.MaxKey+1) + `"]`, "over the limit of 4096"},
	} {
		n.wantProblem(413, "too_large", c.message, c.method, c.path, c.body)
	}
	// The same without a Content-Length, from a client that reads the answer late.
	req := strings.NewReader("PUT /v1/caches/c/large HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n" +
		"500000\r\n" + strings.Repeat("x", 5<<20) + "\r\n0\r\n\r\n" + "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
	conn, err := net.Dial("tcp", n.srv.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := req.WriteTo(conn); err != nil {
		t.Fatal(err)
	}
	r := bufio.NewReader(conn)
	for _, want := range []int{413, 200} {
		res, err := http.ReadResponse(r, nil)
		if err != nil || res.StatusCode != want {
			t.Fatalf("a client that reads late: %+v, error %v, want %d", res, err, want)
		}
		var drop [4096]byte
		for err == nil {
			_, err = res.Body.Read(drop[:])
		}
	}
	if g := n.want(200, "GET", "/v1/caches/c/large", ""); g.body != strings.Repeat("x", limit) {
		t.Error("a refused value was stored")
	}
}

func afterLeave(t *testing.T, n *testNode) {
	if err := n.node.Leave(context.Background()); err != nil {
		t.Fatal(err)
	}
	n.want(200, "GET", "/healthz", "")
	n.wantProblem(503, "not_ready", "closed", "GET", "/readyz", "")
	for _, c := range []struct{ method, path, body string }{
		{"PUT", "/v1/sessions", `{"token":"t"}`},
		{"GET", "/v1/sessions/t", ""},
		{"DELETE", "/v1/sessions/t", ""},
		{"DELETE", "/v1/sessions", ""},
		{"PUT", "/v1/caches/c/k", "v"},
		{"GET", "/v1/caches/c/k", ""},
		{"DELETE", "/v1/caches/c/k", ""},
		{"DELETE", "/v1/caches/c", ""},
		{"POST", "/v1/caches/c", `["k"]`},
	} {
		n.wantProblem(503, "closed", "closed", c.method, c.path, c.body)
	}
	n.want(200, "GET", "/v1/members", "")
	n.want(200, "GET", "/v1/stats", "")
	n.want(200, "GET", "/v1/where?cache=c&key=k", "")
}

func TestProblemOf(t *testing.T) {
	wrap := func(err error) error { return fmt.Errorf("session: get: %w", err) }
	for _, c := range []struct {
		err    error
		status int
		code   string
	}{
		{wrap(cluster.ErrNotFound), 404, "not_found"},
		{session.ErrInvalid, 400, "bad_request"},
		{cluster.ErrDeleted, 409, "deleted"},
		{wrap(cluster.ErrTooLarge), 413, "too_large"},
		{wrap(cluster.ErrClosed), 503, "closed"},
		{wrap(cluster.ErrOverloaded), 503, "overloaded"},
		{wrap(cluster.ErrUnavailable), 503, "unavailable"},
		{wrap(cluster.ErrTooManyCaches), 503, "too_many_caches"},
		{fmt.Errorf("%w: %w", cluster.ErrUnavailable, context.DeadlineExceeded), 504, "timeout"},
		{wrap(&cluster.PartialError{Members: []string{"n2", "n3"}}), 503, "partial"},
		{errors.New("else"), 500, "internal"},
	} {
		p := problemOf(c.err)
		if p.status != c.status || p.Code != c.code || p.Message == "" {
			t.Errorf("%v: %+v", c.err, p)
		}
	}
	w := httptest.NewRecorder()
	answer(w, 503, problemOf(&cluster.PartialError{Members: []string{"n2", "n3"}}))
	const want = `{"code":"partial","error":"cluster: not yet confirmed by n2, n3","members":["n2","n3"]}` + "\n"
	if w.Body.String() != want {
		t.Errorf("partial: %s", w.Body.String())
	}
}
