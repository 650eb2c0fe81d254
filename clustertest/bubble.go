package clustertest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
)

// Pause stops a node as SIGSTOP or a long garbage collection does. Its connections stay open, and it answers
// nothing, so the others drop it after a while. Make no calls on it until Resume. It may be closed, or stay paused
// until the test ends.
//
// The node must come from a Start inside synctest.Test. Pausing a paused node does nothing.
func Pause(t testing.TB, n *cluster.Node) {
	t.Helper()
	if p := processOf(t, n); p != nil {
		p.pause()
	}
}

// Resume lets a paused node go on. It does not wait until the node has joined again.
func Resume(t testing.TB, n *cluster.Node) {
	t.Helper()
	if p := processOf(t, n); p != nil {
		p.resume()
	}
}

// inBubble reports whether the caller runs inside synctest.Test. It relies on time.Now having no monotonic reading there.
func inBubble() bool {
	now := time.Now()
	return now == now.Round(0)
}

// hosts maps the context of each running synctest test to its simulated host. Nodes from several calls of Start in one
// test thus reach each other, as they do on the real loopback address.
var hosts sync.Map

// hostOf returns the simulated host of a test inside synctest.Test. Its network is closed after the test's nodes.
func hostOf(t testing.TB) *simnet.Host {
	key, network := t.Context(), simnet.New(simnet.Config{})
	host, shared := hosts.LoadOrStore(key, network.Host("localhost", "127.0.0.1"))
	if !shared {
		t.Cleanup(func() {
			network.Close()
			hosts.Delete(key)
		})
	}
	return host.(*simnet.Host)
}

// process is a node on a simulated host.
type process struct {
	*simnet.Process
	timers *simnet.Stall
	ending context.Context // canceled when the node closes
}

// startOn is cluster.Start on a simulated host.
func startOn(host *simnet.Host, cfg cluster.Config) (*cluster.Node, error) {
	p := process{Process: host.Process(), timers: new(simnet.Stall)}
	*node.Behind(&cfg) = node.Env{Listen: p.Listen, Dial: p.Dial, Transport: p.ForMemberlist, Stall: p.timers.Wait}
	n, err := cluster.Start(context.Background(), cfg)
	if err != nil {
		return nil, err
	}
	p.ending = node.Of(n).Tasks.Context()
	*node.Attached[process](node.Of(n)) = p
	return n, nil
}

func processOf(t testing.TB, n *cluster.Node) *process {
	t.Helper()
	p := node.Attached[process](node.Of(n))
	if p.Process == nil {
		t.Fatalf("clustertest: %s cannot be paused or resumed: call clustertest.Start inside synctest.Test", n.Name())
		return nil
	}
	return p
}

func (p *process) pause() {
	p.timers.Stop()
	p.Freeze()
	// Resume when the node closes, because Close waits for the node's goroutines.
	context.AfterFunc(p.ending, p.resume)
}

func (p *process) resume() {
	p.Thaw()
	p.timers.Resume()
}
