package compat

import (
	"bufio"
	"encoding/json"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const password = "compat-0123456789abcdef0123456789"

// pair has two addresses that serve the same data.
type pair struct {
	a, b   string
	gossip string // where a third node can join
}

// url returns what a user writes into the settings of a framework.
func url(addr string) string { return "redis://:" + password + "@" + addr }

// startPair starts two nodes with these flags, or one Redis for both addresses. Clients need the password.
func startPair(t *testing.T, flags ...string) pair {
	t.Helper()
	if *useRedis {
		addr := startRedis(t)
		return pair{a: addr, b: addr}
	}
	a := startNode(t, append([]string{"-name", "a"}, flags...))
	b := startNode(t, append([]string{"-name", "b", "-join", a.Gossip}, flags...))
	return pair{a: a.Redis, b: b.Redis, gossip: a.Gossip}
}

// onlyPeercache skips a test of something that Redis does not have.
func onlyPeercache(t *testing.T) {
	t.Helper()
	if *useRedis {
		t.Skip("Redis does not have this")
	}
}

// addresses is the line that a node prints when it serves, and its process.
type addresses struct {
	Redis, Gossip string
	process       *os.Process
}

func startNode(t *testing.T, flags []string) (at addresses) {
	t.Helper()
	program, err := buildNode()
	check(t, err)
	command := append([]string{
		program, "-bind", "127.0.0.1:0", "-redis", "127.0.0.1:0", "-http", "off",
		"-request-timeout", "30s", // a busy machine must not fail a test
	}, flags...)
	process, line, ok := startServer(t, command, `"redis"`)
	if !ok {
		t.Fatal("the node ended before it served")
	}
	check(t, json.Unmarshal([]byte(line), &at))
	at.process = process
	return at
}

func startRedis(t *testing.T, settings ...string) string {
	t.Helper()
	need(t, "install the Debian package redis-server", "redis-server", "--version")
	// Redis cannot choose a port. Another process may take a free one before Redis does.
	for range 5 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		addr := l.Addr().String()
		check(t, l.Close())
		host, port, _ := strings.Cut(addr, ":")
		command := []string{
			"redis-server", "--bind", host, "--port", port, "--requirepass", password, "--save", "", "--dir", t.TempDir(),
			"--hash-max-listpack-value", "1mb", // HSCAN returns such a hash in one page
		}
		if _, _, ok := startServer(t, append(command, settings...), "Ready to accept connections"); ok {
			return addr
		}
	}
	t.Fatal("redis-server ended before it served")
	return ""
}

// startServer starts a process that ends with the test. It also returns the first line of its standard
// output that contains ready, or false if there is none. A test that fails prints the end of its log.
func startServer(t *testing.T, command []string, ready string) (*os.Process, string, bool) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	check(t, err)
	cmd := child(t.Context(), command...)
	cmd.Env = []string{"PEERCACHE_REDIS_PASSWORD=" + password} // no other setting comes from outside
	cmd.Stderr = log
	stdout, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test has killed it
		_ = log.Close()
		if text, _ := os.ReadFile(log.Name()); t.Failed() && len(text) > 0 {
			t.Logf("the end of the log of %q:\n%s", command, text[max(0, len(text)-2000):])
		}
	})
	defer time.AfterFunc(patience, func() { _ = cmd.Process.Kill() }).Stop()
	for lines := bufio.NewScanner(io.TeeReader(stdout, log)); lines.Scan(); {
		if strings.Contains(lines.Text(), ready) {
			return cmd.Process, lines.Text(), true
		}
	}
	return nil, "", false
}
