//go:build long

package main

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/fleet"
	"github.com/peercache/peercache/tests/tools/slow"
)

// An interrupted demo says so and leaves nothing behind.
func TestDemoInterrupted(t *testing.T) {
	slow.Programs(t)
	check := leftBehind(t)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	out := &watched{want: "write 5,000 keys", found: cancel}
	if status := run(ctx, []string{"-keys", "5000"}, newScreen(out, false), out); status != 1 {
		t.Errorf("exit status %d", status)
	}
	if !strings.Contains(out.String(), "FAILED: interrupted") {
		t.Error(out.String())
	}
	if strings.Contains(out.String(), "the end of n1.log") {
		t.Error("an interrupted demo printed the logs")
	}
	check()
}

// watched calls a function when a text has been written.
type watched struct {
	bytes.Buffer
	want  string
	found func()
}

func (w *watched) Write(b []byte) (int, error) {
	n, err := w.Buffer.Write(b)
	if bytes.Contains(w.Bytes(), []byte(w.want)) {
		w.found()
	}
	return n, err
}

func TestUp(t *testing.T) {
	slow.Programs(t)
	check := leftBehind(t)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	out := &watched{want: "Running until", found: cancel}
	if status := run(ctx, []string{"-up"}, newScreen(out, false), out); status != 0 {
		t.Errorf("exit status %d", status)
	}
	if n := strings.Count(out.String(), "stops ("+fleet.StopsBy+")"); n != 3 || !strings.Contains(out.String(), "curl -i -X PUT") {
		t.Error(out.String())
	}
	check()
}
