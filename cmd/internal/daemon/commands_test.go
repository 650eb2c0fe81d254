//go:build long

package daemon

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

// shell runs commands against one cluster.
type shell struct {
	t        *testing.T
	env      func(string) string
	terminal bool
}

func newShell(t *testing.T) (*shell, *cluster.Cache[[]byte]) {
	nodes := clustertest.Start(t, 2)
	c, err := cluster.NewCache(nodes[1], "c", cluster.Options[[]byte]{})
	if err != nil {
		t.Fatal(err)
	}
	// The other variables are those of a node in the same container.
	return &shell{t: t, env: variables("PEERCACHE_JOIN", nodes[0].GossipAddr(), "PEERCACHE_NAME", nodes[0].Name(), "PEERCACHE_REDIS", "nonsense")}, c
}

// run checks the exit status, and that standard error has a text, or is empty. It returns standard output.
func (s *shell) run(status int, says, stdin string, args ...string) string {
	s.t.Helper()
	var out, log bytes.Buffer
	con := console{in: strings.NewReader(stdin), out: &out, err: &log, inTerminal: s.terminal, outTerminal: s.terminal}
	got := Peercache.command(args).run(s.t.Context(), append([]string{"-timeout", "1m"}, args[1:]...), s.env, con)
	if got != status || !strings.Contains(log.String(), says) || says == "" && log.Len() > 0 {
		s.t.Errorf("%q: status %d and %q, want %d and %q", args, got, log.String(), status, says)
	}
	return out.String()
}

func (s *shell) has(key, want string) {
	s.t.Helper()
	if got := s.run(exitOK, "", "", "get", "c", "--", key); got != want {
		s.t.Errorf("%q is %q, want %q", key, got, want)
	}
}

func TestCommandsSetAndGet(t *testing.T) {
	s, c := newShell(t)
	s.run(exitNotFound, "no value", "", "get", "c", "a")
	s.run(exitOK, "", "", "set", "c", "a", `{"n":1}`, "-ttl", "1h")
	if item, err := c.Read(t.Context(), "a"); err != nil || string(item.Value) != `{"n":1}` || item.Expires.IsZero() {
		t.Errorf("the application reads %+v, %v", item, err)
	}
	s.run(exitOK, "", "\x00\xff\x1b[2J\n", "set", "c", "binary")
	s.run(exitOK, "", "", "set", "c", "--", "-k", "-5")
	s.run(exitOK, "", "ignored", "set", "c", "empty", "")
	s.has("binary", "\x00\xff\x1b[2J\n")
	s.has("-k", "-5")
	s.has("empty", "")
	s.run(exitFailed, "over the limit of 1048576", strings.Repeat("x", 1<<20+1), "set", "c", "large")
	s.terminal = true
	s.has("a", "{\"n\":1}\n")
	s.has("binary", `"\x00\xff\x1b[2J\n"`+"\n")
}

func TestCommandsKeysAndDelete(t *testing.T) {
	s, c := newShell(t)
	for _, key := range []string{"a", "b", "two\nlines", `"quoted"`, " blank "} {
		if err := c.Set(t.Context(), key, nil); err != nil {
			t.Fatal(err)
		}
	}
	s.run(exitOK, "1 of 2 keys had no value", "", "delete", "c", "a", "none")
	s.run(exitRefused, "deleted a short time ago", "", "set", "-keep-deleted", "10m", "c", "a", "late")
	listed := s.run(exitOK, "", "", "keys", "c")
	if got, want := slices.Sorted(strings.Lines(listed)), []string{" blank \n", `"\"quoted\""` + "\n", `"two\nlines"` + "\n", "b\n"}; !slices.Equal(got, want) {
		t.Errorf("keys: %q, want %q", got, want)
	}
	s.run(exitOK, "", listed, "delete", "c")
	if left := s.run(exitOK, "", "", "keys", "c"); left != "" {
		t.Errorf("left: %q", left)
	}
	s.run(exitFailed, "key 2, after", "a\n"+strings.Repeat("k", 1<<17), "delete", "c")
}

func TestCommandsWithWrongArguments(t *testing.T) {
	s, _ := newShell(t)
	for says, args := range map[string][]string{
		"got 1 arguments: want CACHE KEY": {"get", "c"},
		"got 2 arguments: want CACHE":     {"clear", "c", "d", "-y"},
		"an argument is empty":            {"delete", "c", "a", ""},
		"a flag is unknown":               {"set", "c", "k", "v", "-tll", "1s"},
		"-- ends them":                    {"get", "c", "-secretkey"},
		"want a duration":                 {"set", "c", "k", "v", "-ttl", "60"},
	} {
		s.run(exitUsage, says, "", args...)
	}
	s.run(exitFailed, "belongs to", "", "get", "c", "k", "-cluster", "other")
	s.run(exitFailed, "-secret-file", "", "get", "c", "k", "-secret-file", t.TempDir()+"/none")
	for _, c := range commands {
		if help := s.run(exitOK, "", "", c.name, "-h"); !strings.Contains(help, c.form) || !strings.Contains(help, "PEERCACHE_JOIN") {
			t.Errorf("%s -h: %s", c.name, help)
		}
	}
}

func TestSignalEndsAQuestion(t *testing.T) {
	never, w := io.Pipe()
	defer w.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := interruptible(ctx, func() ([]byte, error) { return io.ReadAll(never) }); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// cron and systemd give a program the null device.
func TestNullDeviceIsNoTerminal(t *testing.T) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	if isTerminal(null) || isTerminal(nil) {
		t.Error("it is taken for one")
	}
}

func TestDeleteReadsFilesFromWindows(t *testing.T) {
	s, _ := newShell(t)
	for _, file := range []string{"\xff\xfea\x00\r\x00\n\x00", "\xfe\xff\x00a\x00\r\x00\n", "\uFEFFa\r\n", "\uFEFF\r\n\uFEFFa\r\n"} {
		s.run(exitOK, "", "", "set", "c", "a", "1")
		s.run(exitOK, "", file, "delete", "c")
		s.run(exitNotFound, "no value", "", "get", "c", "a")
	}
	for _, key := range []string{"\uFEFFa", "\xff\xfea"} { // a key that begins like such a file
		s.run(exitOK, "", "", "set", "c", key, "1")
		s.run(exitOK, "", s.run(exitOK, "", "", "keys", "c"), "delete", "c")
		s.run(exitNotFound, "no value", "", "get", "c", key)
	}
}

func TestCommandsAskBeforeTheyClear(t *testing.T) {
	s, _ := newShell(t)
	s.run(exitOK, "", "", "set", "c", "a", "1", "-tag", "x", "-tag", "y")
	s.run(exitOK, "", "", "set", "c", "b", "2")
	if got := s.run(exitOK, "", "", "keys", "c", "-tag", "x"); got != "a\n" {
		t.Errorf("keys with a tag: %q", got)
	}
	s.run(exitRefused, "give -yes", "y\n", "clear", "c")
	s.run(exitRefused, "give -yes", "y\n", "invalidate", "c", "y")
	s.terminal = true
	for _, answer := range []string{"", "\n", "n\n", "y"} {
		s.run(exitRefused, `Remove ALL values from the cache "c"`, answer, "clear", "c")
	}
	s.run(exitRefused, `the tags ["y"]`, "no\n", "invalidate", "c", "y")
	s.has("a", "1\n")
	s.run(exitOK, "[y/N]", "Y\r\n", "invalidate", "c", "y")
	s.run(exitNotFound, "no value", "", "get", "c", "a")
	s.has("b", "2\n")
	s.terminal = false
	s.run(exitOK, "", "", "clear", "c", "-yes")
	s.run(exitNotFound, "no value", "", "get", "c", "b")
}
