//go:build long

package daemon

import (
	"testing"
)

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
