package compat

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

var useRedis = flag.Bool("redis", false, "test against a redis-server, to check the tests themselves")

// patience bounds each wait. Only a test that fails waits that long.
const patience = 2 * time.Minute

// buildNode builds cmd/peercache once, and returns the path of the program. PEERCACHE_PROGRAM names an installed one instead.
var buildNode func() (string, error)

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "peercache-compat-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(dir)
	buildNode = sync.OnceValues(func() (string, error) {
		if installed := os.Getenv("PEERCACHE_PROGRAM"); installed != "" {
			return installed, nil
		}
		program := filepath.Join(dir, "peercache")
		if out, err := exec.Command("go", "build", "-C", "../..", "-o", program, "./cmd/peercache").CombinedOutput(); err != nil {
			return "", fmt.Errorf("go build: %w\n%s", err, out)
		}
		return program, nil
	})
	m.Run()
}

// need skips the test unless the command succeeds. The remedy says how to install what is missing.
func need(t *testing.T, remedy string, command ...string) {
	t.Helper()
	out, err := child(t.Context(), command...).CombinedOutput()
	if err == nil {
		return
	}
	stop := t.Skipf
	if os.Getenv("PEERCACHE_REQUIRE_ALL") == "1" {
		stop = t.Fatalf
	}
	stop("%s (%q: %v)\n%s", remedy, command, err, bytes.TrimSpace(out))
}

// child returns a command whose process ends with ctx.
func child(ctx context.Context, command ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	endWithParent(cmd)
	return cmd
}

// waitFor returns when done returns true.
func waitFor(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited %v for %s", patience, what)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
