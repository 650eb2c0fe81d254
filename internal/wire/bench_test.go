package wire

import (
	"context"
	"fmt"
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

// BenchmarkCallBesideBusyGoroutines measures lone calls while four goroutines compute. Run it with -cpu 1.
// They get the processor at each yield and each wait for the socket, so turns/op counts those even on a busy machine.
func BenchmarkCallBesideBusyGoroutines(b *testing.B) {
	for _, size := range []int{400, 1e6} {
		b.Run(fmt.Sprint("bytes=", size), func(b *testing.B) {
			s := serve(b, nil, Config{}, func(c *Conn, r Request) { _ = c.Reply(r.ID, nil) })
			c := dial(b, s, Config{}, nil)
			var running, turns atomic.Int64
			var stop atomic.Bool
			var busy sync.WaitGroup
			defer busy.Wait()
			defer stop.Store(true)
			for id := range int64(4) {
				busy.Go(func() {
					for !stop.Load() {
						if running.Swap(id) != id {
							turns.Add(1)
						}
					}
				})
			}
			body := make([]byte, size)
			for b.Loop() {
				if _, _, err := c.Call(b.Context(), 1, body, time.Minute); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(turns.Load())/float64(b.N), "turns/op")
		})
	}
}
