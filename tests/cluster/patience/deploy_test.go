package patience

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// platform starts and stops the replicas of a trial. Its one name leads to all that run, like a headless service.
type platform struct {
	net.Resolver // for what the nodes do not ask

	spares []*sim.Host

	mu    sync.Mutex // guards addrs
	addrs []netip.Addr
}

const serviceName = "peers"

func (p *platform) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.addrs), nil
}

// register lets a node that is about to start find the others by the name.
func (p *platform) register(c *cluster.Config) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addrs = append(p.addrs, netip.MustParseAddrPort(c.Bind).Addr())
	c.Join = []string{serviceName + harness.SimPort}
	harness.Env(c).Resolver = p
}

func (p *platform) unregister(n *harness.SimNode) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addrs = slices.DeleteFunc(p.addrs, func(a netip.Addr) bool { return a.String() == n.Host.Addr() })
}

// start starts a spare node, and lets the clients call it once it serves.
func (tr *trial) start(node int) {
	n := tr.StartOn(tr.platform.spares[node-tr.shape.nodes], fmt.Sprint("n", node+1), nil, nil)
	tr.Use(n)
	select {
	case <-harness.Joined(n.Node):
	case <-time.After(time.Minute):
		tr.Errorf("node %d does not serve: %v", node, n.Ready())
	}
	tr.nodes[node] = n
	tr.caches[node] = openLedger(tr.Simulation, n)
	tr.serves[node].Store(true)
}

// stop lets a node leave. If its host vanishes afterwards, as a pod does, the address is silent and not closed.
func (tr *trial) stop(node int, vanishes bool) {
	n := tr.nodes[node]
	tr.serves[node].Store(false)
	tr.Leave(n)
	tr.platform.unregister(n)
	if vanishes {
		n.Host.Crash()
	}
}

// replacing returns a fault that starts some nodes together, and then stops others together.
func (tr *trial) replacing(after time.Duration, starts, stops []int, vanish bool) func() {
	return func() {
		time.Sleep(after)
		var starting, stopping sync.WaitGroup
		for _, node := range starts {
			starting.Go(func() { tr.start(node) })
		}
		starting.Wait()
		for _, node := range stops {
			stopping.Go(func() { tr.stop(node, vanish) })
		}
		stopping.Wait()
	}
}

func (tr *trial) leaving(after time.Duration, nodes ...int) func() {
	return tr.replacing(after, nil, nodes, false)
}

func (tr *trial) starting(after time.Duration, nodes ...int) func() {
	return tr.replacing(after, nodes, nil, false)
}

// inTurn returns a fault that runs others one after another.
func inTurn(faults ...func()) func() {
	return func() {
		for _, fault := range faults {
			fault()
		}
	}
}

// serving lists the nodes that clients may call.
func (tr *trial) serving() (nodes []int) {
	for node := range tr.nodes {
		if tr.serves[node].Load() {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
