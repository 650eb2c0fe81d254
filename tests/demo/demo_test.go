package main

import (
	"bytes"
	"context"
	"flag"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/peercache/peercache/tests/tools/slow"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "8") // most tests only wait
	goleak.VerifyTestMain(m)
}

// leftBehind returns a check that the demo has removed its directory.
func leftBehind(t *testing.T) func() {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir) // for Windows
	return func() {
		t.Helper()
		if list, err := filepath.Glob(filepath.Join(dir, "peercache-*")); err != nil || len(list) > 0 {
			t.Errorf("left behind: %v, error %v", list, err)
		}
	}
}

// The whole story, on real processes.
func TestDemo(t *testing.T) {
	slow.Programs(t)
	check := leftBehind(t)
	var out, stderr bytes.Buffer
	t.Setenv("PEERCACHE_NAME", "not this")
	status := run(context.Background(), []string{"-keys", "500"}, newScreen(&out, false), &stderr)
	if status != 0 || !strings.Contains(out.String(), "\nOK: ") || stderr.Len() > 0 {
		t.Fatalf("exit status %d\n%s%s", status, out.String(), stderr.String())
	}
	if !strings.Contains(out.String(), "6, although the writer is gone") {
		t.Errorf("the local cache is missing:\n%s", out.String())
	}
	if strings.Contains(out.String(), "\x1b") {
		t.Error("colours without a terminal")
	}
	check()
}

func TestBadFlags(t *testing.T) {
	for _, args := range [][]string{{"-x"}, {"y"}, {"-keys", "1"}} {
		var stderr bytes.Buffer
		if status := run(context.Background(), args, newScreen(&stderr, false), &stderr); status != 2 || stderr.Len() == 0 {
			t.Errorf("%v: exit status %d, %s", args, status, stderr.String())
		}
	}
	var stderr bytes.Buffer
	if status := run(context.Background(), []string{"-h"}, newScreen(&stderr, false), &stderr); status != 0 {
		t.Errorf("-h: exit status %d", status)
	}
	if status := run(context.Background(), []string{"-go", "/no/such/go"}, newScreen(&stderr, false), &stderr); status != 1 {
		t.Errorf("no go: exit status %d", status)
	}
}
