package daemon

import (
	"bytes"
	"context"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/peercache/peercache/dashboard"
	"github.com/peercache/peercache/session"
	"github.com/peercache/peercache/tests/tools/marked"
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
	if found := marked.In(told.String(), mark); found != nil || refused < 20 {
		t.Errorf("%d requests were refused, and their answers or the log contain %q:\n%s", refused, found, told.String())
	}
}
