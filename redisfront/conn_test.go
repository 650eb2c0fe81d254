package redisfront

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestInlineCommands(t *testing.T) {
	c := startOne(t, Options{}).dial()
	c.send("\r\n*0\r\n*-1\r\nSET k \"a b\\x21\"\r\n  get   k\n")
	c.expect("SET", c.next(), "+OK")
	c.expect("GET", c.next(), "a b!")
}

func TestBadInputIsAnsweredAndEndsTheConnection(t *testing.T) {
	f := startOne(t, Options{})
	cases := map[string]string{
		"*2\r\n$3\r\nGET\r\n$4294967296\r\n": "invalid bulk length",
		"*4294967296\r\n":                    "invalid multibulk length",
		strings.Repeat("*1\r\n", 10000):      "expected '$', got '*'",
		strings.Repeat("a", 70000):           "too big inline request",
		"GET \"k\r\n":                        "unbalanced quotes in request",
	}
	for input, want := range cases {
		c := f.dial()
		c.send(encode("SET", "k", "v") + input)
		c.expect(input, c.next(), "+OK")
		c.expect(input, c.next(), "-ERR Protocol error: "+want)
		c.expect(input, c.next(), "closed")
	}
	f.expectErrors("protocol", uint64(len(cases)))
}

func TestGuestMaySendOnlyShortCommands(t *testing.T) {
	f := startOne(t, Options{Password: "secret"})
	for input, want := range map[string]string{"*11\r\n": "multibulk length", "*2\r\n$16385\r\n": "bulk length", encode(strings.Repeat("a", 9000), strings.Repeat("a", 9000)): "bulk length"} {
		c := f.dial()
		c.send(input)
		c.expect(input, c.next(), "-ERR Protocol error: unauthenticated "+want)
	}
}

func TestWebPageChangesNothing(t *testing.T) {
	f := startOne(t, Options{})
	for _, head := range []string{"POST / HTTP/1.1\r\n", "PUT / HTTP/1.1\r\nHost: localhost\r\n", "GET / HTTP/1.1\r\nhost: localhost\r\n"} {
		c := f.dial()
		c.send(head + "\r\nSET k v\r\n")
		for reply := c.next(); reply != "closed"; reply = c.next() {
			c.expect(head, reply, "-ERR …")
		}
	}
	f.dial().talk("GET k => nil")
	f.expectErrors("protocol", 3)
}

func TestCommandOverTheLimitKeepsTheConnection(t *testing.T) {
	f := startOne(t, Options{MaxCommand: 64 << 10})
	f.dial().pipe(`
		SET k old => +OK
		SET k ` + strings.Repeat("v", 1<<20) + ` EX 10 => -TOOLARGE a command may have 65536 bytes…
		GET k     => nil
		SET k ` + strings.Repeat("v", 40<<10) + ` => +OK
		MGET k k  => -TOOLARGE a reply may have 65536 bytes
		PING      => +PONG`)
	f.expectErrors("too_large", 2)
}

func TestSilentClientsAreClosed(t *testing.T) {
	node := startNodes(t, 1)[0]
	for name, c := range map[string]struct{ password, input string }{
		"half a command": {"", "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\nva"},
		"half a line":    {"", "SET k v"},
		"half a block":   {"", encode("MULTI") + encode("SET", "k", strings.Repeat("v", 40<<10))},
		"no password":    {"secret", ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := serve(t, node, Options{Password: c.password, ClientTimeout: 20 * time.Millisecond})
			silent := f.dial()
			_, _ = silent.Write([]byte(c.input)) // the time may be over already
			for reply := silent.next(); reply != "closed"; reply = silent.next() {
				if reply == "timeout" {
					t.Fatal("the connection stays")
				}
			}
			f.expectErrors("timeout", 1)
		})
	}
	serve(t, node, Options{}).dial().talk("GET k => nil")
}

func TestIdleClientStays(t *testing.T) { harness.Virtual(t, testIdleClientStays) }

func testIdleClientStays(t *harness.Bubble) {
	f := startVirtual(t, Options{ClientTimeout: time.Millisecond})
	idle, silent := f.dialInMemory(), f.dialInMemory()
	idle.talk("PING => +PONG")
	silent.send("*")
	silent.expect("half a command", silent.next(), "closed")
	idle.talk("PING => +PONG")
}

func TestClientThatNeverReads(t *testing.T) {
	for _, vanishes := range []bool{false, true} {
		harness.Virtual(t, func(t *harness.Bubble) { testClientThatNeverReads(t, vanishes) })
	}
}

func testClientThatNeverReads(t *harness.Bubble, vanishes bool) {
	o := Options{MaxCommand: 1 << 20, ClientTimeout: 50 * time.Millisecond}
	if vanishes {
		o.ClientTimeout = generous
	}
	f := startVirtual(t, o)
	if err := f.cache("redis-0").Set(t.Context(), "k", make([]byte, 100<<10)); err != nil {
		t.Fatal(err)
	}
	c := f.dialInMemory()
	c.send(strings.Repeat("GET k\n", 80))
	if vanishes {
		await(t, "replies are queued", func() bool { return f.Stats().Buffered > 0 })
		f.dialInMemory().talk("PING => +PONG \n QUIT => +OK")
		_ = c.Close()
	}
	await(t, "the connection is gone", func() bool {
		s := f.Stats()
		if s.Buffered > f.o.MaxBuffers {
			t.Fatalf("it holds %d bytes", s.Buffered)
		}
		return s.Connections == 0
	})
	if !vanishes {
		f.expectErrors("timeout", 1)
	}
}

func TestClientThatVanishesChangesNothing(t *testing.T) {
	f := startOne(t, Options{})
	c := f.dial()
	c.talk("MULTI => +OK \n SET k " + strings.Repeat("v", 100<<10) + " => +QUEUED")
	c.send("*1\r\n$4\r\nEXEC")
	_ = c.Close()
	await(t, "its memory is free", func() bool { s := f.Stats(); return s.Connections == 0 && s.Buffered == 0 })
	f.dial().talk("GET k => nil")
}

func TestCommandsBeforeTheEndOfInputAreAnswered(t *testing.T) {
	f := startOne(t, Options{})
	for range 20 {
		c := f.dial()
		c.send("PING\r\n")
		_ = c.Conn.(*net.TCPConn).CloseWrite()
		c.expect("PING", c.next()+" "+c.next(), "+PONG closed")
	}
}

func TestFullBuffersRefuseOnlyLargeCommands(t *testing.T) {
	f := startOne(t, Options{MaxCommand: 256 << 10, MaxBuffers: 1 << 20, ClientTimeout: generous})
	large := encode("SET", "k", strings.Repeat("v", 250<<10))
	var hogs []*client
	for range 4 {
		hogs = append(hogs, f.dialInMemory())
		hogs[len(hogs)-1].send(large[:len(large)-1])
	}
	c := f.dial()
	c.send(large)
	c.expect("a large command", c.next(), "-OOM …1048576 bytes…")
	c.talk("SET k small => +OK")
	f.expectErrors("memory", 1)
	for _, hog := range hogs {
		_ = hog.Close()
	}
	await(t, "the memory is free", func() bool { return f.Stats().Buffered == 0 })
	c.send(large)
	c.expect("the same command later", c.next(), "+OK")
}

func TestTooManyConnections(t *testing.T) {
	f := startOne(t, Options{MaxConnections: 1})
	first := f.dial()
	first.talk("PING => +PONG")
	if reply := f.dial().next(); reply != "-ERR max number of clients reached" {
		t.Errorf("the second client gets %q", reply)
	}
	f.expectErrors("connections", 1)
	first.talk("PING => +PONG")
}

func TestGuestsCannotKeepClientsOut(t *testing.T) {
	f := startOne(t, Options{Password: "secret", MaxConnections: 8, ClientTimeout: generous})
	known := f.dial()
	known.talk("AUTH secret => +OK")
	for range 20 {
		f.dial().talk("PING => -NOAUTH …")
		await(t, "the oldest guest has left", func() bool { return f.Stats().Connections <= 5 })
	}
	f.dial().talk("AUTH secret => +OK")
	known.talk("PING => +PONG")
	await(t, "the guests that left are counted", func() bool { return f.Stats().Errors["connections"] == 17 })
	if closed := f.Stats().Closed; closed["too_many_before_auth"] != 17 {
		t.Errorf("the reasons are %v", closed)
	}
}

func TestGuestGetsNoQueueForItsReplies(t *testing.T) {
	harness.Virtual(t, testGuestGetsNoQueueForItsReplies)
}

func testGuestGetsNoQueueForItsReplies(t *harness.Bubble) {
	f := startVirtual(t, Options{Password: "secret", ClientTimeout: 100 * time.Millisecond})
	c := f.dialInMemory()
	for sent := 0; ; sent++ {
		if _, err := c.Write([]byte("PING\r\n")); err != nil {
			return
		}
		if sent > 2 {
			t.Fatal("the server goes on reading from a guest that reads nothing")
		}
	}
}

// startVirtual is startOne in virtual time, for tests in which a short timeout must not run out.
func startVirtual(t *harness.Bubble, o Options, change ...func(*cluster.Config)) *front {
	node := harness.StartNode(t, "n1", nil, func(c *cluster.Config) {
		for _, f := range change {
			f(c)
		}
	})
	l, err := t.Procs["n1"].Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, node, o, l)
}
