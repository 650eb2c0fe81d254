//go:build long

package daemon

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/peercache/peercache/tests/tools/testsecret"
)

// runs runs peercache to its end, and checks its exit status and that its output has a text.
func runs(t *testing.T, status int, says string, env func(string) string, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	if got := Peercache.run(args, env, &out, &out, nil); got != status || !strings.Contains(out.String(), says) {
		t.Errorf("%q: exit status %d and %q, want %d and %q", args, got, out.String(), status, says)
	}
	return out.String()
}

func TestHealthFailsBelowTheFence(t *testing.T) {
	n1 := startRun(t, "-fence", "2", "-leave-timeout", "1s", "-http-token-file", writeFile(t, testsecret.New()))
	env := variables("PEERCACHE_HTTP", n1.http, "PEERCACHE_HTTP_TOKEN_FILE", "a file that the check may not read")
	runs(t, exitFailed, "no quorum", env, "health")
	n2 := startRun(t, "-fence", "2", "-leave-timeout", "1s", "-join", n1.gossip)
	n1.until("healthy", func() bool { return Peercache.run([]string{"health"}, env, io.Discard, io.Discard, nil) == exitOK })
	for _, p := range []*inProcess{n1, n2} {
		p.signals <- syscall.SIGTERM
		<-p.status
	}
	runs(t, exitFailed, "refused", env, "health")
}

// Docker reserves the exit status 2 of a health check.
func TestHealthWithoutANode(t *testing.T) {
	runs(t, exitFailed, "give the node an address", variables("PEERCACHE_HTTP", "off"), "health")
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") }))
	defer other.Close()
	runs(t, exitFailed, "no node", variables(), "health", "-http", other.URL)
}

func TestCommandsForANodeUseItsVariables(t *testing.T) {
	s := startTestNode(t, "n1")
	token := testsecret.New()
	s.srv.Config.Handler.(*api).token = token
	port := s.srv.URL[strings.LastIndexByte(s.srv.URL, ':')+1:]
	for _, at := range []string{port, ":" + port, "0.0.0.0:" + port, "[::]:" + port, `"127.0.0.1:` + port + `"`} {
		env := variables("PEERCACHE_HTTP", at, "PEERCACHE_HTTP_TOKEN_FILE", writeFile(t, token))
		runs(t, exitOK, "as n1 sees it", env, "status")
		runs(t, exitOK, "ready", env, "health")
	}
	runs(t, exitOK, "ready", variables("PEERCACHE_HTTP", "off"), "health", "-http", port)
	runs(t, exitOK, "ready", variables("PEERCACHE_HTTP", "off"), "health", port)
}

// The answer may have names with control characters.
func TestStatusCannotSteerTheTerminal(t *testing.T) {
	for _, code := range []int{http.StatusOK, http.StatusServiceUnavailable} {
		old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(code)
			_, _ = io.WriteString(w, "a\x1b[2J\u009b2J\u202eb\nc\n")
		}))
		runs(t, map[bool]int{true: exitOK, false: exitFailed}[code == http.StatusOK], "a·[2J·2J·b\nc", variables(), "status", "-http", old.URL)
		old.Close()
	}
}
