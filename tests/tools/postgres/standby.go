package postgres

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// StartStandby starts a streaming standby of a server from Start, which applies each commit after the delay. It returns
// its connection string, and stops it when the test ends.
func StartStandby(t testing.TB, primary string, delay time.Duration) string {
	t.Helper()
	programs := findPrograms(t)
	dir, err := os.MkdirTemp("", "standby")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	account := unprivileged(t, dir)
	command := func(program string, args ...string) *exec.Cmd {
		cmd := exec.Command(program, args...)
		cmd.Dir, cmd.SysProcAttr = dir, account
		return cmd
	}
	backup := command(filepath.Join(programs, "pg_basebackup"), "-d", primary, "-D", "data", "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	if out, err := backup.CombinedOutput(); err != nil {
		t.Fatalf("pg_basebackup: %v\n%s", err, out)
	}

	var log bytes.Buffer
	server := command("sh", "-c", endsWithInput, "sh", filepath.Join(programs, "postgres"), "-D", "data", "-h", "", "-k", dir, "-p", port, "-F",
		"-c", fmt.Sprint("recovery_min_apply_delay=", delay.Milliseconds()))
	server.Stderr = &log
	input, err := server.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = input.Close()
		_ = server.Wait()
		if t.Failed() {
			t.Logf("the log of the standby:\n%s", &log)
		}
	})
	address := "host=" + dir + " port=" + port + " user=" + user + " dbname=postgres sslmode=disable"
	for begun := time.Now(); command(filepath.Join(programs, "pg_isready"), "-d", address).Run() != nil; time.Sleep(50 * time.Millisecond) {
		if time.Since(begun) > readyWithin {
			t.Fatalf("the standby accepts no connections after %v", readyWithin)
		}
	}
	return address
}
