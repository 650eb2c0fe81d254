//go:build long

package docs

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
	"github.com/peercache/peercache/tests/tools/testutil"
)

// The service of the sessions page logs a user in and out, and leaves in order.
func TestSessionsProgram(t *testing.T) {
	testutil.NeedsUnix(t, "signals")
	slow.Programs(t)
	addr := testutil.Loopback(testutil.FreePort(t))
	site := "http://" + addr
	t.Setenv("HTTP_ADDR", addr)
	p := startProgram(t, buildFile(t, sessionsService))
	p.expect(t, "cluster: serving")
	if problem := httpCall(t, http.MethodGet, site+"/readyz"); problem != "" {
		t.Fatal(problem)
	}

	defer http.DefaultClient.CloseIdleConnections()
	login, err := http.PostForm(site+"/login", url.Values{"user": {"ada"}})
	if err != nil {
		t.Fatal(err)
	}
	_ = login.Body.Close()
	if len(login.Cookies()) != 1 {
		t.Fatalf("the login answers %s with %d cookies", login.Status, len(login.Cookies()))
	}
	for _, c := range []struct{ method, path, want string }{
		{http.MethodGet, "/me", "Hello, ada"},
		{http.MethodPost, "/logout", ""},
		{http.MethodGet, "/me", "please log in"}, // with the old cookie
	} {
		r, err := http.NewRequestWithContext(t.Context(), c.method, site+c.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.AddCookie(login.Cookies()[0])
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if got := strings.TrimSpace(string(body)); err != nil || got != c.want {
			t.Errorf("%s %s: %q, %v; want %q", c.method, c.path, got, err, c.want)
		}
	}

	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.expect(t, "cluster: left")
	if err := p.cmd.Wait(); err != nil {
		t.Error(err)
	}
}
