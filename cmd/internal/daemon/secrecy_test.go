//go:build long

package daemon

import (
	"bytes"
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/peercache/peercache/dashboard"
	"github.com/peercache/peercache/session"
	"github.com/peercache/peercache/tests/tools/testutil"
)

// Answers to refused requests and log lines never contain a key, a token or a value.
func TestSecrecy(t *testing.T) {
	const mark = "Mark5wR1dYc"
	n := startTestNode(t, "n1")
	var told bytes.Buffer // without a lock, since requests do not overlap
	log := slog.New(slog.NewTextHandler(&told, &slog.HandlerOptions{Level: slog.LevelDebug}))
	a, err := DemoNode.newAPI(n.node, "", dashboard.Options{}, log)
	if err != nil {
		t.Fatal(err)
	}
	n.srv.Close()
	n.srv = httptest.NewUnstartedServer(nil)
	n.srv.Config = newServer(a, usualHTTP, log)
	n.srv.Start()
	defer n.srv.Close()
	n.want(204, "PUT", "/v1/caches/"+session.DefaultName+"/"+mark, mark) // not a session
	refused := 0
	all := func() {
		for _, c := range []struct{ method, path, body string }{
			{"GET", "/v1/sessions/" + mark, ""},
			{"PUT", "/v1/sessions", `{"token":"` + mark + `","expires":"` + mark + `"}`},
			{"PUT", "/v1/sessions", `{"token":"` + mark + `","expires":` + mark + `}`},
			{"DELETE", "/v1/sessions/" + mark, ""},
			{"PUT", "/v1/caches/c/" + mark, strings.Repeat(mark, 200_000)},
			{"PUT", "/v1/caches/c/" + strings.Repeat(mark, 1000), mark},
			{"PUT", "/v1/caches/c/" + mark + "?ttl=-1s", mark},
			{"PUT", "/v1/caches/c/" + mark + "?%zz" + mark, mark},
			{"GET", "/v1/caches/c/" + mark, ""},
			{"GET", "/v1/caches/c/" + mark + "/" + mark, ""},
			{"DELETE", "/v1/caches/c/" + mark, ""},
			{"POST", "/v1/caches/c", `["` + mark + `"]`},
			{"POST", "/v1/caches/c", `["` + mark + `",` + mark + `]`},
			{"POST", "/v1/caches/c", `["` + mark + `","\ud800` + mark + `"]`},
		} {
			if g := n.do(c.method, c.path, c.body); g.status >= 400 {
				refused++
				told.WriteString(g.body)
			}
		}
	}
	all()
	if err := n.node.Leave(context.Background()); err != nil {
		t.Fatal(err)
	}
	all()
	if found := testutil.FindMark(told.String(), mark); found != nil || refused < 20 {
		t.Errorf("%d requests were refused, and their answers or the log contain %q:\n%s", refused, found, told.String())
	}
}

// No command prints the password of a URL, whatever the answer is and wherever the URL is given.
func TestNoCommandPrintsAPassword(t *testing.T) {
	const mark = "Mark5wR1dYc"
	check := func(env func(string) string, args ...string) {
		t.Helper()
		for _, prog := range []Program{Peercache, DemoNode} {
			var out bytes.Buffer
			if status := prog.run(args, env, &out, &out, nil); status == exitOK || strings.Contains(out.String(), mark) {
				t.Errorf("%s %q: exit status %d and %q", prog, args, status, out.String())
			}
		}
	}
	ask := func(url string) {
		t.Helper()
		for _, command := range [][]string{{"status"}, {"status", "-json"}, {"status", "-check"}, {"status", "-check", "-json"}, {"health"}} {
			check(variables(httpVariable, url), command...)
		}
	}
	var at string
	for code, size := range map[int]int{http.StatusUnauthorized: 0, http.StatusNotFound: 0, http.StatusBadGateway: 0, http.StatusOK: maxStatus + 1} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, password, _ := r.BasicAuth(); password != mark {
				t.Errorf("the server has got the password %q", password)
			}
			w.WriteHeader(code)
			_, _ = w.Write(make([]byte, size))
		}))
		at = server.Listener.Addr().String()
		ask("http://admin:" + mark + "@" + at)
		ask("admin:" + mark + "@" + at + "/peercache/")
		server.Close()
	}
	for _, password := range []string{mark, mark + "/x", mark + "#x", mark + " x", "%" + mark, "x@" + mark} {
		ask("http://admin:" + password + "@" + at)
	}
	ask("http://" + at + "/?password=" + mark)
	ask("http://" + at + "/?auth-token=" + mark)
	ask(at + ",password=" + mark)

	url := "redis://:" + mark + "@" + at
	for _, args := range [][]string{
		{url},
		{"status", url},
		{"health", url},
		{"status", "-check=" + url},
		{"get", "c", "k", "-join", url},
		{"-join", url},
		{"-bind", url},
		{"-peer", url},
		{"-advertise", url},
		{"-http", url},
		{"-redis", url},
		{"-redis-cache", url},
		{"-memory", url},
	} {
		check(variables(), args...)
	}
}
