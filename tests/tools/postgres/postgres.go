// Package postgres starts a real PostgreSQL server for a test. It has no driver, so that the main module needs none.
package postgres

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// endsWithInput stops the server when the standard input ends. So it ends with the test, however that ends.
const endsWithInput = `"$@" & trap "" INT TERM HUP; read -r _; kill -QUIT $!; wait`

const (
	port        = "15432" // a part of the socket's name
	user        = "test"
	readyWithin = time.Minute
)

// Start starts a server with an empty database, and stops it when the test ends. It returns a connection
// string for pgx, lib/pq or psql. The server listens only on a socket in a directory of its own.
// Without PostgreSQL's programs, the test is skipped.
func Start(t testing.TB) string {
	t.Helper()
	return StartServer(t).Address
}

// Server lets a test make PostgreSQL fail.
type Server struct {
	Address string
	// Restart crashes the server and starts it again.
	Restart func()
	// RestartCleanly shuts the server down and starts it again.
	RestartCleanly func()
	// CopyToStandby makes a standby that gets no later commit. The result crashes the server, and promotes that standby at its address.
	CopyToStandby func() (promote func())
}

// StartServer is Start for a test of failures.
func StartServer(t testing.TB) Server {
	t.Helper()
	programs := findPrograms(t)
	dir, err := os.MkdirTemp("", "postgres") // the path of t.TempDir may be too long for a socket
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

	run := func(program string, args ...string) {
		if out, err := command(filepath.Join(programs, program), args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", program, err, out)
		}
	}
	data := "data"
	run("initdb", "-D", data, "-U", user, "--auth=trust", "--encoding=UTF8", "--no-locale", "--no-sync")

	var log bytes.Buffer
	stop := func() {}
	t.Cleanup(func() {
		stop()
		if t.Failed() {
			t.Logf("the log of PostgreSQL:\n%s", &log)
		}
	})
	address := "host=" + dir + " port=" + port + " user=" + user + " dbname=postgres sslmode=disable"
	restart := func() {
		stop()
		server := command("sh", "-c", endsWithInput, "sh", filepath.Join(programs, "postgres"), "-D", data, "-h", "", "-k", dir, "-p", port, "-F")
		server.Stderr = &log
		input, err := server.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := server.Start(); err != nil {
			t.Fatal(err)
		}
		stop = func() {
			_ = input.Close()
			_ = server.Wait()
		}
		for begun := time.Now(); command(filepath.Join(programs, "pg_isready"), "-d", address).Run() != nil; time.Sleep(50 * time.Millisecond) {
			if time.Since(begun) > readyWithin {
				t.Fatalf("PostgreSQL accepts no connections after %v", readyWithin)
			}
		}
	}
	restart()
	copyToStandby := func() func() {
		standby := data + "-standby"
		run("pg_basebackup", "-d", address, "-D", standby, "--checkpoint=fast", "--no-sync")
		return func() {
			if err := os.WriteFile(filepath.Join(dir, standby, "standby.signal"), nil, 0o666); err != nil {
				t.Fatal(err)
			}
			data = standby
			restart()
			run("pg_ctl", "promote", "-D", data)
		}
	}
	restartCleanly := func() {
		run("pg_ctl", "stop", "-D", data, "--mode=fast")
		restart()
	}
	return Server{Address: address, Restart: restart, RestartCleanly: restartCleanly, CopyToStandby: copyToStandby}
}

// findPrograms looks on PATH, and then where Debian puts the programs.
func findPrograms(t testing.TB) string {
	t.Helper()
	debian, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	for _, dir := range append(filepath.SplitList(os.Getenv("PATH")), debian...) {
		lacks := func(program string) bool {
			_, err := os.Stat(filepath.Join(dir, program))
			return err != nil
		}
		if !slices.ContainsFunc([]string{"initdb", "postgres", "pg_isready"}, lacks) {
			return dir
		}
	}
	t.Skip("needs PostgreSQL's server programs (Debian: postgresql)")
	return ""
}
