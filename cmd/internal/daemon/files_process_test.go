//go:build long && unix

package daemon

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

// With few open files the node refuses further clients. Probes are answered, and another node can join.
func TestProcessWithFewOpenFiles(t *testing.T) {
	slow.Programs(t)
	const limit, clients = 256, 300
	n1 := startAs(t, Peercache, func(cmd *exec.Cmd) {
		cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", fmt.Sprintf(`ulimit -n %d && exec "$@"`, limit), "sh"}, cmd.Args...)
	}, sidecarArgs("-http", "127.0.0.1:0")...).accepts(t)
	var served []*redisClient
	for i := range clients {
		c := dialRedis(t, n1.line.Redis)
		_ = c.SetReadDeadline(time.Now().Add(30 * time.Second)) // the reply shows a failure
		switch c.send("PING"); c.reply() {
		case "+PONG":
			served = append(served, newRedisClient(t, c.Conn))
		case "-ERR max number of clients reached":
		default:
			t.Fatalf("client %d is neither served nor refused\n%s", i, n1.stderr.String())
		}
	}
	if len(served) < limit/2 {
		t.Errorf("only %d clients are served", len(served))
	}
	for range clients {
		idle, err := net.Dial("tcp", n1.line.HTTP)
		if err != nil {
			t.Fatal(err)
		}
		defer idle.Close()
	}
	if got := httpGet(t, n1, "/healthz"); !strings.Contains(got, "ok") {
		t.Errorf("/healthz: %q", got)
	}
	n2 := startSidecar(t, "-join", n1.line.Gossip).accepts(t)
	served[0].setKeys()
	n1.signal(t, syscall.SIGTERM)
	n1.endsWith(t, exitOK)
	dialRedis(t, n2.line.Redis).wantKeys()
	if log := n1.stderr.String(); !strings.Contains(log, fmt.Sprintf("redis_clients=%d", len(served))) || strings.Contains(log, "too many open files") {
		t.Errorf("log: %s", log)
	}
}
