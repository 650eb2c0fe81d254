package daemon

import (
	"bytes"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/slow"
)

// The web page has no data, so it needs no token. All that it asks for does.
func TestPageNeedsNoToken(t *testing.T) {
	s := startTestNode(t, "n1")
	s.srv.Config.Handler.(*api).token = wire.NewSecret()
	for path, want := range map[string]int{"/": 200, "/state": 401, "/status": 401, "/find": 401, "/delete": 401} {
		if got := ask(t, s, path, "node.example", ""); got != want {
			t.Errorf("%s: %d, want %d", path, got, want)
		}
	}
}

func TestStatus(t *testing.T) {
	slow.Test(t)
	s := startTestNode(t, "n1")
	token := wire.NewSecret()
	s.srv.Config.Handler.(*api).token = token
	at := strings.TrimPrefix(s.srv.URL, "http://")
	for _, c := range []struct {
		args   []string
		token  string
		status int
		says   string
	}{
		{[]string{"-http", at}, token, exitOK, "peercache, as n1 sees it"},
		{[]string{"-http", s.srv.URL + "/"}, token, exitOK, "One node, no backups"},
		{[]string{"-http", at}, "", exitFailed, "401 Unauthorized"},
		{[]string{"-http", "127.0.0.1:1"}, token, exitFailed, "refused"},
		{[]string{"-http", at}, "short", exitFailed, "the token"},
		{[]string{"-x"}, "", exitUsage, "-x"},
		{[]string{"n1"}, "", exitUsage, "is not a flag"},
	} {
		var out bytes.Buffer
		status := DemoNode.run(append([]string{"status"}, c.args...), variables(tokenVariable, c.token), &out, &out, nil)
		if status != c.status || !strings.Contains(out.String(), c.says) {
			t.Errorf("%v: exit status %d, want %d with %q:\n%s", c.args, status, c.status, c.says, out.String())
		}
	}
	var out bytes.Buffer
	signals := make(chan os.Signal, 1)
	time.AfterFunc(watchEvery+watchEvery/2, func() { signals <- syscall.SIGINT })
	if status := DemoNode.run([]string{"status", "-watch", "-http", at}, variables(tokenVariable, token), &out, &out, signals); status != exitOK || strings.Count(out.String(), "as n1 sees it") != 2 {
		t.Errorf("-watch: exit status %d:\n%s", status, out.String())
	}
}
