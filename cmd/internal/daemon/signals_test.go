//go:build long && unix

package daemon

import (
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

// A closed terminal or logrotate sends SIGHUP.
func TestProcessIgnoresSIGHUP(t *testing.T) {
	slow.Programs(t)
	p := startSidecar(t).accepts(t)
	c := dialRedis(t, p.line.Redis)
	c.setKeys()
	p.signal(t, syscall.SIGHUP)
	until(t, "logged", func() bool {
		c.want("PING", "+PONG")
		return strings.Contains(p.stderr.String(), "SIGHUP is ignored")
	})
	c.wantKeys()
	p.signal(t, syscall.SIGTERM)
	p.endsWith(t, exitOK)
}

// brokenPipe returns a pipe whose reader has gone.
func brokenPipe(t *testing.T) *os.File {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	_ = r.Close()
	t.Cleanup(func() { _ = w.Close() })
	return w
}

// The node serves, and hands its entries over at the end.
func TestProcessOutlivesItsLog(t *testing.T) {
	slow.Programs(t)
	n1, socket := startSidecar(t).accepts(t), socketPath(t)
	n2 := startAs(t, Peercache, func(cmd *exec.Cmd) { cmd.Stdout, cmd.Stderr = brokenPipe(t), brokenPipe(t) },
		sidecarArgs("-join", n1.line.Gossip, "-redis", socket)...)
	until(t, "listening", func() bool {
		_, err := os.Stat(socket)
		return err == nil
	})
	var conn net.Conn
	until(t, "connected", func() bool {
		conn, _ = net.Dial("unix", socket)
		return conn != nil
	})
	newRedisClient(t, conn).setKeys()
	n2.signal(t, syscall.SIGTERM)
	n2.endsWith(t, exitOK)
	dialRedis(t, n1.line.Redis).wantKeys()
}

// A command is no server: it ends with its reader, as in "peercache status -watch | head".
func TestCommandEndsWithItsReader(t *testing.T) {
	slow.Programs(t)
	n := startSidecar(t, "-http", "127.0.0.1:0").accepts(t)
	p := startAs(t, Peercache, func(cmd *exec.Cmd) { cmd.Stdout = brokenPipe(t) }, "status", "-watch", "-http", n.line.HTTP)
	if p.ends(t); p.cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGPIPE {
		t.Errorf("it ended with %v", p.cmd.ProcessState)
	}
}

// supervisor stands in for systemd. It returns its socket and the variable that names it.
func supervisor(t *testing.T) (net.PacketConn, string) {
	path := filepath.Dir(socketPath(t))
	c, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute)) // a read shows a failure
	return c, "NOTIFY_SOCKET=" + path
}

func nextNotice(c net.PacketConn) string {
	b := make([]byte, 1024)
	n, _, err := c.ReadFrom(b)
	if err != nil {
		return err.Error()
	}
	return string(b[:n])
}

func TestProcessTellsSystemd(t *testing.T) {
	slow.Programs(t)
	systemd, variable := supervisor(t)
	socket := socketPath(t)
	p := startAs(t, Peercache, func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, variable) }, sidecarArgs("-redis", socket)...)
	if got := nextNotice(systemd); got != "READY=1" {
		t.Fatalf("first %q\n%s", got, p.stderr.String())
	}
	if log := p.accepts(t).stderr.String(); strings.Contains(log, "leaving") {
		t.Errorf("log: %s", log)
	}
	dialRedis(t, socket).setKeys()
	p.signal(t, syscall.SIGTERM)
	if got := nextNotice(systemd); got != "STOPPING=1" {
		t.Errorf("then %q", got)
	}
	p.endsWith(t, exitOK)
}

// A node that has failed to start is not ready. A child of an application does not speak for the application's service.
func TestProcessKeepsQuietToSystemd(t *testing.T) {
	slow.Programs(t)
	systemd, variable := supervisor(t)
	for flag, status := range map[string]int{"-memory=1": exitFailed, "-leave-with-stdin": exitOK} {
		startAs(t, Peercache, func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, variable) }, sidecarArgs(flag)...).endsWith(t, status)
	}
	c, err := net.Dial("unixgram", systemd.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = io.WriteString(c, "the end") // the read shows a failure
	if got := nextNotice(systemd); got != "the end" {
		t.Errorf("systemd was told %q", got)
	}
}
