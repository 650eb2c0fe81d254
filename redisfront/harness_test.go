package redisfront

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

// generous is how long a test waits for something that must happen.
const generous = 2 * time.Minute

// front is a server on a free port.
type front struct {
	*Server
	t    testing.TB
	addr net.Addr
}

func startNodes(t testing.TB, count int, change ...func(*cluster.Config)) []*cluster.Node {
	t.Helper()
	patient := func(c *cluster.Config) { c.RequestTimeout = 30 * time.Second }
	return clustertest.Start(t, count, append([]func(*cluster.Config){patient}, change...)...)
}

func startOne(t testing.TB, o Options) *front {
	t.Helper()
	return serve(t, startNodes(t, 1)[0], o)
}

// dialVirtual returns a client for each node of a cluster in virtual time, where a busy machine trips no timer.
func dialVirtual(t *harness.Bubble, count int) (clients []*client) {
	t.Helper()
	var nodes []*cluster.Node
	for i := range count {
		nodes = append(nodes, harness.StartNode(t, fmt.Sprint("n", i+1), nodes, nil))
	}
	for _, node := range nodes {
		l, err := t.Procs[node.Name()].Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		clients = append(clients, serveOn(t, node, Options{}, l).dialInMemory())
	}
	return clients
}

// startTwo returns a client for each node of a cluster of two.
func startTwo(t testing.TB, o Options) (a, b *client) {
	t.Helper()
	nodes := startNodes(t, 2)
	return serve(t, nodes[0], o).dial(), serve(t, nodes[1], o).dial()
}

func serve(t testing.TB, node *cluster.Node, o Options) *front {
	t.Helper()
	l, err := Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, node, o, l)
}

// serveOn also checks that the server holds no memory after Close.
func serveOn(t testing.TB, node *cluster.Node, o Options, l net.Listener) *front {
	t.Helper()
	s, err := New(node, o)
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error)
	go func() { served <- s.Serve(l) }()
	t.Cleanup(func() {
		_ = s.Close()
		if err := <-served; err != nil {
			t.Errorf("Serve: %v", err)
		}
		if stats := s.Stats(); stats.Buffered != 0 || stats.Connections != 0 {
			t.Errorf("after Close there are %d connections with %d bytes", stats.Connections, stats.Buffered)
		}
	})
	return &front{s, t, l.Addr()}
}

func patterns(t testing.TB, texts ...string) (o Options) {
	t.Helper()
	for _, text := range texts {
		p, err := ParsePattern(text)
		if err != nil {
			t.Fatal(err)
		}
		o.Patterns = append(o.Patterns, p)
	}
	return o
}

func await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(generous); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

// client shows replies as text: "+OK", "-ERR …", ":1", a bulk string as it is, "nil", and "[a b]".
// The types of RESP3 keep their mark: "_", "%[a b]", "~[a b]", ">[a b]", "=txt:…".
type client struct {
	net.Conn
	front *front
	t     testing.TB
	in    *bufio.Reader
}

func (f *front) dial() *client {
	f.t.Helper()
	c, err := net.Dial(f.addr.Network(), f.addr.String())
	if err != nil {
		f.t.Fatal(err)
	}
	return f.wrap(c)
}

func (f *front) wrap(c net.Conn) *client {
	f.t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(generous))
	return &client{c, f, f.t, bufio.NewReader(c)}
}

func encode(args ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(args))
	for _, arg := range args {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(arg), arg)
	}
	return b.String()
}

func (c *client) send(raw string) {
	c.t.Helper()
	if _, err := io.WriteString(c, raw); err != nil {
		c.t.Errorf("write: %v", err)
	}
}

// next returns the next reply, or "closed".
func (c *client) next() string {
	line, err := c.in.ReadString('\n')
	if timeout, ok := err.(net.Error); ok && timeout.Timeout() {
		return "timeout"
	} else if err != nil {
		return "closed"
	}
	line = strings.TrimSuffix(line, "\r\n")
	n, _ := strconv.Atoi(line[1:])
	mark := strings.Trim(line[:1], "$*")
	switch {
	case line == "$-1":
		return "nil"
	case line[0] == '$' || line[0] == '=':
		b := make([]byte, n+2)
		if _, err := io.ReadFull(c.in, b); err != nil {
			return "closed"
		}
		return mark + string(b[:n])
	case line[0] == '%':
		n *= 2
	case line[0] != '*' && line[0] != '~' && line[0] != '>':
		return line
	}
	items := make([]string, n)
	for i := range items {
		items[i] = c.next()
	}
	return mark + "[" + strings.Join(items, " ") + "]"
}

func (c *client) do(args ...string) string {
	c.t.Helper()
	c.send(encode(args...))
	return c.next()
}

// expect compares a reply. In want, "…" stands for any text.
func (c *client) expect(what, got, want string) {
	c.t.Helper()
	parts := strings.Split(want, "…")
	rest, ok := strings.CutPrefix(got, parts[0])
	for _, part := range parts[1:] {
		_, after, found := strings.Cut(rest, part)
		rest, ok = after, ok && found
	}
	if !ok || len(parts) == 1 && rest != "" || !strings.HasSuffix(got, parts[len(parts)-1]) {
		c.t.Errorf("%.200q: got %.300q, want %.300q", what, got, want)
	}
}

// steps reads lines of the form "SET k v => +OK". A pair of quotes is an empty argument.
func steps(script string) (commands, wants []string) {
	for line := range strings.Lines(script) {
		if command, want, ok := strings.Cut(line, "=>"); ok {
			args := strings.Fields(command)
			for i := range args {
				args[i] = strings.TrimPrefix(args[i], `""`)
			}
			commands, wants = append(commands, encode(args...)), append(wants, strings.TrimSpace(want))
		}
	}
	return commands, wants
}

// talk sends each command after the reply to the one before.
func (c *client) talk(script string) {
	c.t.Helper()
	commands, wants := steps(script)
	for i, command := range commands {
		c.send(command)
		c.expect(command, c.next(), wants[i])
	}
}

// pipe sends all commands in one write.
func (c *client) pipe(script string) {
	c.t.Helper()
	commands, wants := steps(script)
	c.send(strings.Join(commands, ""))
	for i, command := range commands {
		c.expect(command, c.next(), wants[i])
	}
}

// everyWay runs a script on one node and on two, command by command and as a pipeline.
func everyWay(t *testing.T, o Options, script string) {
	t.Helper()
	for count := 1; count <= 2; count++ {
		for name, run := range map[string]func(*client, string){"talk": (*client).talk, "pipe": (*client).pipe} {
			t.Run(fmt.Sprintf("%s on %d", name, count), func(t *testing.T) {
				run(serve(t, startNodes(t, count)[0], o).dial(), script)
			})
		}
	}
}

func (f *front) expectErrors(cause string, want uint64) {
	f.t.Helper()
	if got := f.Stats().Errors[cause]; got != want {
		f.t.Errorf("%d errors have the cause %s, want %d", got, cause, want)
	}
}

func (f *front) cache(name string) *cluster.Cache[[]byte] {
	f.t.Helper()
	c, err := cluster.NewCache(f.node, name, cluster.Options[[]byte]{})
	if err != nil {
		f.t.Fatal(err)
	}
	return c
}

// writes returns how many writes of database 0 have taken effect.
func (f *front) writes() uint64 {
	s := f.cache("redis-0").Stats()
	return s.Writes - s.Refused
}
