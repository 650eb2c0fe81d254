//go:build long

package daemon

import (
	"bytes"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/peercache/peercache/tests/tools/testsecret"
)

// The web page has no data, so it needs no token. All that it asks for does.
func TestPageNeedsNoToken(t *testing.T) {
	s := startTestNode(t, "n1")
	s.srv.Config.Handler.(*api).token = testsecret.New()
	for path, want := range map[string]int{"/": 200, "/state": 401, "/status": 401, "/verdict": 401, "/find": 401, "/delete": 401} {
		if got := ask(t, s, path, "node.example", ""); got != want {
			t.Errorf("%s: %d, want %d", path, got, want)
		}
	}
}

func TestStatus(t *testing.T) {
	s := startTestNode(t, "n1")
	token := testsecret.New()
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
		{[]string{s.srv.URL}, token, exitOK, "peercache, as n1 sees it"},
		{[]string{s.srv.URL + "/#a", "-json"}, token, exitOK, `"level":`},
		{[]string{s.srv.URL + "/?x=1", "-json"}, token, exitOK, `"level":`},
		{[]string{s.srv.URL + "?", "-json"}, token, exitOK, `"level":`},
		{[]string{at, "-json"}, token, exitOK, `"level":`},
		{[]string{"-" + tokenFlag, writeFile(t, token), "-json", at}, "", exitOK, `"level":`},
		{[]string{at, at}, token, exitUsage, "is not a flag"},
		{[]string{"-http", at, at}, token, exitUsage, "is not a flag"},
		{[]string{"-x"}, "", exitUsage, "-x"},
		{[]string{"n1"}, "", exitUsage, "is not a flag"},
	} {
		var out bytes.Buffer
		status := DemoNode.run(append([]string{"status"}, c.args...), variables(tokenVariable, c.token), &out, &out, nil)
		if status != c.status || !strings.Contains(out.String(), c.says) {
			t.Errorf("%v: exit status %d, want %d with %q:\n%s", c.args, status, c.status, c.says, out.String())
		}
	}
	signals := make(chan os.Signal, 1)
	out := twoScreens{signals: signals}
	if status := DemoNode.run([]string{"status", "-watch", "-http", at}, variables(tokenVariable, token), &out, &out, signals); status != exitOK || out.screens() < 2 {
		t.Errorf("-watch: exit status %d:\n%s", status, out.String())
	}
}

// twoScreens is the output of a program that is interrupted when it has drawn two screens.
type twoScreens struct {
	text    strings.Builder
	signals chan os.Signal
}

func (o *twoScreens) String() string { return o.text.String() }
func (o *twoScreens) screens() int   { return strings.Count(o.String(), "as n1 sees it") }

func (o *twoScreens) Write(b []byte) (int, error) {
	before := o.screens()
	if o.text.Write(b); before < 2 && o.screens() >= 2 {
		o.signals <- syscall.SIGINT
	}
	return len(b), nil
}
