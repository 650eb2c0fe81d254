package wire

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// BenchmarkCall measures calls with replies of 400 bytes over loopback TCP. Both ends are in
// this process, so allocs/op counts both.
func BenchmarkCall(b *testing.B) {
	cred, err := NewCredentials(secretA, nil)
	if err != nil {
		b.Fatal(err)
	}
	for _, how := range []struct {
		name string
		cred *Credentials
	}{{"plain", nil}, {"tls", cred}} {
		for _, callers := range []int{1, 8, 64, 512} {
			b.Run(fmt.Sprintf("%s/callers=%d", how.name, callers), func(b *testing.B) {
				benchmarkCall(b, Config{Credentials: how.cred}, callers)
			})
		}
	}
}

func benchmarkCall(b *testing.B, cfg Config, callers int) {
	reply := make([]byte, 400)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	s, err := Serve(ln, cfg, func(c *Conn, r Request) {
		if err := c.Reply(r.ID, reply); err != nil {
			b.Error(err)
		}
	})
	if err != nil {
		b.Fatal(err)
	}
	defer s.Close()
	c, err := Dial(context.Background(), s.Addr().String(), cfg, nil)
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	body := make([]byte, 80)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var left atomic.Int64
	left.Store(int64(b.N))
	b.ReportAllocs()
	b.ResetTimer()
	var wg sync.WaitGroup
	for range callers {
		wg.Go(func() {
			for left.Add(-1) >= 0 {
				if _, _, err := c.Call(ctx, 1, body, time.Second); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "ops/s")
}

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
// Run it with -cpu 1. Goroutines that compute get the processor at each yield and each wait for the socket,
// so turns/op counts those even on a busy machine.
func BenchmarkYieldWithOneCaller(b *testing.B) {
	for _, busy := range []int64{0, 4} {
		for _, size := range []int{400, 1e6} {
			name, body := fmt.Sprintf("busy=%d/bytes=%d/", busy, size), make([]byte, size)
			b.Run(name+"bare", func(b *testing.B) { callBeside(b, busy, bareCall(b, body)) })
			for _, how := range flushers {
				b.Run(name+"yield="+how.name, func(b *testing.B) {
					cfg := Config{Flusher: NewFlusher(), Receipts: true}
					how.change(cfg.Flusher)
					c := dial(b, serve(b, nil, Config{}, func(c *Conn, r Request) { _ = c.Reply(r.ID, nil) }), cfg, nil)
					callBeside(b, busy, func() error {
						_, _, err := c.Call(b.Context(), 1, body, time.Minute)
						return err
					})
				})
			}
		}
	}
}

// bareCall returns a call that writes body to a socket, and reads one byte.
func bareCall(b *testing.B, body []byte) func() error {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer ln.Close()
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = client.Close() })
	server, err := ln.Accept()
	if err != nil {
		b.Fatal(err)
	}
	go func() { // ends with the client
		defer server.Close()
		for request := make([]byte, len(body)); ; {
			if _, err := io.ReadFull(server, request); err != nil {
				return
			}
			_, _ = server.Write(request[:1])
		}
	}()
	return func() error {
		_, _ = client.Write(body) // the read fails too
		_, err := client.Read(body[:1])
		return err
	}
}

// callBeside measures a call while so many goroutines compute.
func callBeside(b *testing.B, goroutines int64, call func() error) {
	var running, turns atomic.Int64
	var stop atomic.Bool
	var busy sync.WaitGroup
	defer busy.Wait()
	defer stop.Store(true)
	for id := range goroutines {
		busy.Go(func() {
			for !stop.Load() {
				if running.Swap(id) != id {
					turns.Add(1)
				}
			}
		})
	}
	b.ReportAllocs()
	for b.Loop() {
		if err := call(); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(turns.Load())/float64(b.N), "turns/op")
}
