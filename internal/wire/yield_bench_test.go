package wire

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/testutil"
)

// flushers differ in when they yield.
var flushers = []struct {
	name   string
	change func(*Flusher)
}{
	{"never", func(f *Flusher) { f.yield = func() {} }},
	{"default", func(*Flusher) {}},
	{"always", func(f *Flusher) {
		f.run = func() {
			f.skipYields = 0
			f.rounds()
		}
	}},
}

// BenchmarkYieldWithManyCallers shows what the flusher's yield is for.
func BenchmarkYieldWithManyCallers(b *testing.B) {
	for _, how := range flushers {
		b.Run("yield="+how.name, func(b *testing.B) {
			cfg := Config{Flusher: NewFlusher()}
			how.change(cfg.Flusher)
			benchmarkCall(b, cfg, 64)
		})
	}
}

// BenchmarkYieldWithOneCaller shows what the yield and the handovers between goroutines cost. A bare socket has neither.
// The server is an idle process. With a pause, its reply is never there when the caller first looks.
func BenchmarkYieldWithOneCaller(b *testing.B) {
	if load := os.Getenv(serverLoad); load != "" {
		serveParent(b, load)
		return
	}
	testutil.IdleAndBusy(b, func(b *testing.B, goroutines int) {
		for _, load := range []struct {
			size  int
			pause time.Duration
		}{{400, 0}, {400, time.Millisecond}, {1e6, 0}} {
			name, body := fmt.Sprintf("bytes=%d,pause=%v/", load.size, load.pause), make([]byte, load.size)
			bareAddr, wireAddr := startServer(b, load.size, load.pause)
			b.Run(name+"bare", func(b *testing.B) { testutil.MeasureBusy(b, goroutines, bareCall(b, bareAddr, body)) })
			for _, how := range flushers {
				b.Run(name+"yield="+how.name, func(b *testing.B) {
					cfg := Config{Flusher: NewFlusher(), Receipts: true}
					how.change(cfg.Flusher)
					c, err := Dial(b.Context(), wireAddr, cfg, nil)
					if err != nil {
						b.Fatal(err)
					}
					defer c.Close()
					testutil.MeasureBusy(b, goroutines, func() error {
						_, _, err := c.Call(b.Context(), 1, body, time.Minute)
						return err
					})
				})
			}
		}
	})
}

// bareCall returns a call that writes body to a socket, and reads one byte.
func bareCall(b *testing.B, addr string, body []byte) func() error {
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = nc.Close() })
	return func() error {
		_, _ = nc.Write(body) // the read fails too
		_, err := nc.Read(body[:1])
		return err
	}
}

// serverLoad is set in the server's process, to the size of a request and the pause before its reply.
const serverLoad = "PEERCACHE_TEST_SERVER_LOAD"

func startServer(b *testing.B, size int, pause time.Duration) (bareAddr, wireAddr string) {
	server := exec.Command(os.Args[0], "-test.run", "^$", "-test.bench", "YieldWithOneCaller", "-test.benchtime", "1x", "-test.cpu", "1")
	server.Env = append(os.Environ(), fmt.Sprintf("%s=%d %d", serverLoad, size, pause))
	input, err := server.StdinPipe()
	if err != nil {
		b.Fatal(err)
	}
	output, err := server.StderrPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := server.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		_ = input.Close()
		_ = server.Wait()
	})
	if _, err := fmt.Fscan(output, &bareAddr, &wireAddr); err != nil {
		b.Fatal(err)
	}
	return bareAddr, wireAddr
}

// serveParent is the server's process. It ends with its input.
func serveParent(b *testing.B, load string) {
	var size int
	var pause time.Duration
	if _, err := fmt.Sscan(load, &size, &pause); err != nil {
		b.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer ln.Close()
	go serveBare(ln, size, pause) // ends with the listener
	s := serve(b, nil, Config{}, func(c *Conn, r Request) {
		time.Sleep(pause)
		_ = c.Reply(r.ID, nil)
	})
	fmt.Fprintln(os.Stderr, ln.Addr(), s.Addr())
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// serveBare serves one connection at a time.
func serveBare(ln net.Listener, size int, pause time.Duration) {
	request := make([]byte, size)
	for {
		nc, err := ln.Accept()
		if err != nil {
			return
		}
		for err == nil {
			_, err = io.ReadFull(nc, request)
			time.Sleep(pause)
			_, _ = nc.Write(request[:1])
		}
		_ = nc.Close()
	}
}
