//go:build long

package membership

import (
	"context"
	"crypto/rand"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A stranger without the secret keeps 200 idle connections to each port of a node, and opens
// another as soon as one is closed. A joining node becomes a member all the same, and copies
// its share.
func TestIdleStrangersKeepNobodyOut(t *testing.T) {
	first := harness.StartNode(t, "n1", nil, harness.WithSecret(harness.TestSecret))
	keys := harness.FillCache(t, harness.OpenBytes(t, first, "c"), 500)
	const most = 100_000 // connections, in all
	var opened atomic.Int64
	var idle, ready sync.WaitGroup
	stop := make(chan struct{})
	defer idle.Wait()
	defer close(stop)
	from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	for _, addr := range []string{first.GossipAddr(), first.PeerAddr()} {
		for range 200 {
			ready.Add(1)
			idle.Go(func() { // ends with stop
				done := sync.OnceFunc(ready.Done)
				defer done()
				for opened.Add(1) < most {
					c, err := from.Dial("tcp", addr)
					if err != nil {
						return
					}
					done()
					ended := make(chan struct{})
					go func() { // ends with the connection
						defer close(ended)
						_, _ = c.Read(make([]byte, 1))
					}()
					select {
					case <-ended:
						_ = c.Close()
					case <-stop:
						_ = c.Close()
						<-ended
						return
					}
				}
			})
		}
	}
	ready.Wait()
	second := harness.StartNode(t, "n2", []*cluster.Node{first}, harness.WithSecret(harness.TestSecret))
	harness.WaitAgreed(t, first, second)
	harness.CheckAll(t, harness.OpenBytes(t, second, "c"), keys)
	t.Logf("%d connections", opened.Load())
	if n := opened.Load(); n >= most {
		t.Errorf("the strangers had given up after %d connections", n)
	}
}

// Random bytes on a node's ports do no harm.
func TestRandomBytesOnThePorts(t *testing.T) {
	ctx := context.Background()
	for name, change := range map[string]func(*cluster.Config){"plain": nil, "secret": harness.WithSecret(harness.TestSecret)} {
		t.Run(name, func(t *testing.T) {
			nodes := harness.StartNodes(t, 2, change)
			caches := harness.OpenAll(t, nodes, "c")
			if err := caches[0].Set(ctx, "k", []byte("v")); err != nil {
				t.Fatal(err)
			}
			for i := range 60 {
				b := make([]byte, 1+i*37)
				_, _ = rand.Read(b)
				for _, to := range []struct{ network, addr string }{
					{"tcp", nodes[0].PeerAddr()},
					{"tcp", nodes[0].GossipAddr()},
					{"udp", nodes[0].GossipAddr()},
				} {
					c, err := net.DialTimeout(to.network, to.addr, harness.Slowest)
					if err != nil {
						t.Fatalf("%s %s: %v", to.network, to.addr, err)
					}
					_ = c.SetDeadline(time.Now().Add(time.Second))
					_, _ = c.Write(b)
					_ = c.Close()
				}
			}
			if err := caches[1].Set(ctx, "k", []byte("w")); err != nil {
				t.Fatal(err)
			}
			for _, c := range caches {
				if v, err := c.Get(ctx, "k"); string(v) != "w" {
					t.Errorf("%q, %v", v, err)
				}
			}
			harness.WaitAgreed(t, nodes...)
		})
	}
}
