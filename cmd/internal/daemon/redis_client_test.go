//go:build long

package daemon

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// redisClient is a connection that speaks as much of RESP2 as the tests need.
type redisClient struct {
	t *testing.T
	net.Conn
	in *bufio.Reader
}

func dialRedis(t *testing.T, addr string) *redisClient {
	t.Helper()
	network := "tcp"
	if filepath.IsAbs(addr) {
		network = "unix"
	}
	conn, err := net.Dial(network, addr)
	if err != nil {
		t.Fatal(err)
	}
	return newRedisClient(t, conn)
}

func newRedisClient(t *testing.T, conn net.Conn) *redisClient {
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(2 * time.Minute)) // if it is closed, the first command fails
	return &redisClient{t, conn, bufio.NewReader(conn)}
}

// send sends a command whose arguments have no spaces.
func (c *redisClient) send(command string) {
	args := strings.Fields(command)
	text := fmt.Sprintf("*%d\r\n", len(args))
	for _, arg := range args {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(arg), arg)
	}
	_, _ = io.WriteString(c, text) // reply shows a failure
}

// reply returns the text of a bulk string, the line of any other reply, or "closed".
func (c *redisClient) reply() string {
	line, err := c.in.ReadString('\n')
	if n, _ := strconv.Atoi(strings.TrimSpace(strings.TrimPrefix(line, "$"))); err == nil && n > 0 {
		line, err = c.in.ReadString('\n')
	}
	if err != nil {
		return "closed"
	}
	return strings.TrimSpace(line)
}

// want sends a command, and checks how its reply begins.
func (c *redisClient) want(command, prefix string) {
	c.t.Helper()
	c.send(command)
	if got := c.reply(); !strings.HasPrefix(got, prefix) {
		c.t.Fatalf("%s: %q, want %q", command, got, prefix)
	}
}

// socketPath returns a path in a directory that does not exist yet. Those of t.TempDir may be too long.
func socketPath(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "pc")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return filepath.Join(dir, "new", "redis.sock")
}
