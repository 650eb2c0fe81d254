//go:build long

package daemon

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
	"github.com/peercache/peercache/tests/tools/testutil"
)

var freePorts = []string{"-bind", "127.0.0.1:0", "-http", "127.0.0.1:0"}

// program is this test binary as a process of its own, running as one of the programs.
type program struct {
	cmd      *exec.Cmd
	stdout   *os.File
	stderr   lockedBuffer
	line     struct{ Name, Gossip, Peer, HTTP, Redis string }
	buffered string // output after the first line
}

func startProgram(t *testing.T, args ...string) *program {
	t.Helper()
	return startAs(t, DemoNode, func(*exec.Cmd) {}, args...)
}

// startAs starts a program. prepare may change the command first.
func startAs(t *testing.T, prog Program, prepare func(*exec.Cmd), args ...string) *program {
	t.Helper()
	testutil.NeedsUnix(t, "signals, and pipes with deadlines")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	p := &program{cmd: exec.Command(self, args...), stdout: r}
	p.cmd.Env = append(os.Environ(), asProgram+"="+prog.String())
	p.cmd.Stdout, p.cmd.Stderr = w, &p.stderr
	prepare(p.cmd)
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill() // fails if it has ended
		_ = p.cmd.Wait()
		_ = r.Close()
	})
	if err := r.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	return p
}

// accepts waits for the first line of output.
func (p *program) accepts(t *testing.T) *program {
	t.Helper()
	d := json.NewDecoder(p.stdout)
	d.DisallowUnknownFields()
	if err := d.Decode(&p.line); err != nil {
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
		t.Fatalf("no first line: %v\n%s", err, p.stderr.String())
	}
	rest, _ := io.ReadAll(d.Buffered()) // from memory
	p.buffered = string(rest)
	return p
}

// ends waits for the end and returns the exit status.
func (p *program) ends(t *testing.T) int {
	t.Helper()
	timer := time.AfterFunc(time.Minute, func() { _ = p.cmd.Process.Kill() })
	defer timer.Stop()
	_ = p.cmd.Wait() // ProcessState has the exit status
	return p.cmd.ProcessState.ExitCode()
}

func TestProcessStartsAndLeaves(t *testing.T) {
	slow.Programs(t)
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		p := startProgram(t, append(freePorts, "-name", "n1")...).accepts(t)
		if p.line.Name != "n1" {
			t.Errorf("first line %+v", p.line)
		}
		seen := make(map[string]bool)
		for _, addr := range []string{p.line.Gossip, p.line.Peer, p.line.HTTP} {
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatalf("no connection to %q: %v", addr, err)
			}
			_ = conn.Close()
			seen[addr] = true
		}
		if len(seen) != 3 {
			t.Errorf("first line %+v", p.line)
		}
		res, err := http.Get("http://" + p.line.HTTP + "/healthz")
		if err != nil || res.StatusCode != http.StatusOK {
			t.Fatalf("healthz: %+v, error %v", res, err)
		}
		_ = res.Body.Close()
		http.DefaultClient.CloseIdleConnections()
		if err := p.cmd.Process.Signal(s); err != nil {
			t.Fatal(err)
		}
		var rest bytes.Buffer
		if _, err := rest.ReadFrom(p.stdout); err != nil || strings.TrimSpace(p.buffered+rest.String()) != "" {
			t.Errorf("more than one line on standard output: %q, error %v", p.buffered+rest.String(), err)
		}
		if status := p.ends(t); status != exitOK {
			t.Errorf("%v: exit status %d\n%s", s, status, p.stderr.String())
		}
		if log := p.stderr.String(); !strings.Contains(log, "leaving") || !strings.Contains(log, "node=n1") {
			t.Errorf("log: %s", log)
		}
	}
}

// A failed start prints one line with the reason, and the exit status is 1.
func TestProcessStartFails(t *testing.T) {
	slow.Programs(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	addr := taken.Addr().String()
	short := filepath.Join(t.TempDir(), "short")
	if err := os.WriteFile(short, []byte("too short\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"-http", addr}, "-http " + addr},
		{[]string{"-bind", addr}, "Bind " + addr},
		{[]string{"-peer", addr}, "Peer " + addr},
		{[]string{"-secret-file", short}, "openssl rand -base64 32"},
		{[]string{"-secret-file", short + "er"}, "no such file"},
		{[]string{"-bind", "0.0.0.0:0"}, "needs a Secret"},
		{[]string{"-http", "0.0.0.0:0"}, "other machines can reach it: give a token"},
		{[]string{"-http-token-file", short}, "openssl rand -base64 32"},
		{[]string{"-memory", "1"}, "Memory"},
	} {
		p := startProgram(t, append(append(freePorts, "-log-level", "error"), c.args...)...)
		status := p.ends(t)
		line := p.stderr.String()
		if status != exitFailed || !strings.HasPrefix(line, "demo-node: ") || strings.Count(line, "\n") != 1 || !strings.Contains(line, c.want) {
			t.Errorf("%v: exit status %d, %q, want %q", c.args, status, line, c.want)
		}
	}
}

// The peer port is the next free one after the gossip port.
func TestProcessPeerPort(t *testing.T) {
	slow.Programs(t)
	bind, next := portsInARow(t)
	p := startProgram(t, "-bind", bind, "-http", "127.0.0.1:0").accepts(t)
	_, port, err := net.SplitHostPort(p.line.Peer)
	if got, _ := strconv.Atoi(port); err != nil || p.line.Gossip != bind || got <= next || got > next+peerTries {
		t.Errorf("%+v, want the gossip at %s and the peers after port %d", p.line, bind, next)
	}
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if status := p.ends(t); status != exitOK {
		t.Errorf("exit status %d\n%s", status, p.stderr.String())
	}
}

// portsInARow returns a free address, and the port after it, which is in use until the end
// of the test.
func portsInARow(t *testing.T) (bind string, next int) {
	t.Helper()
	for range 100 {
		port := testutil.FreePort(t)
		after, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port+1))
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = after.Close() })
		return fmt.Sprintf("127.0.0.1:%d", port), port + 1
	}
	t.Fatal("no two free ports in a row")
	return "", 0
}
