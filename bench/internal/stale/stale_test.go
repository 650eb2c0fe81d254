package stale

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// Two mappings of one file stand for two processes: one writes, and the other reads.
func TestStale(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ledger")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	writer, err1 := Open(path, 2)
	reader, err2 := Open(path, 2)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	write := func(key int, meanwhile func()) (ticket Ticket) {
		if err := writer.Write(key, func(t Ticket) error { ticket = t; meanwhile(); return nil }); err != nil {
			t.Fatal(err)
		}
		return ticket
	}
	check := func(what string, got Ticket, want bool) {
		t.Helper()
		if stale := reader.Stale(got, reader.Newest(0)); stale != want {
			t.Errorf("%s: stale is %v", what, stale)
		}
	}
	nothing := func() {}

	first := write(0, nothing)
	write(1, nothing)
	check("after a write of another key", first, false)
	early := reader.Newest(0)
	second := write(0, func() { check("while the next write is in flight", first, false) })
	check("after the next write", first, true)
	check("the newest value", second, false)
	check("a value from a loader", 0, false)
	if reader.Stale(first, early) {
		t.Error("a read that began before the write is stale")
	}

	var inner Ticket
	outer := write(0, func() { inner = write(0, nothing) })
	check("the earlier of two writes that overlap", outer, false)
	check("the later of two writes that overlap", inner, false)
	check("the value before both", second, true)

	failed := errors.New("failed")
	if err := writer.Write(0, func(Ticket) error { return failed }); !errors.Is(err, failed) {
		t.Errorf("a failed write returns %v", err)
	}
	check("after a failed write", inner, false)

	write(0, func() {
		check("before a read has returned the write in flight", inner, false)
		writer.Visible(0, Ticket(writer.last.Load()))
		check("after a read has returned the write in flight", inner, true)
	})
}
