// Package clustertest starts clusters for the tests of an application. All nodes run in the
// process of the test, on free ports of the loopback address.
//
//	func TestLogout(t *testing.T) {
//		nodes := clustertest.Start(t, 2)
//		first, second := newShop(nodes[0]), newShop(nodes[1])
//		...
//	}
//
// Inside [testing/synctest.Test] the nodes use a network in memory instead, and run in virtual time. There a test
// can sleep through a time to live, and [Pause] a node. With -race, add -cpu 1: Go's race detector can crash
// when two threads fire timers of one bubble (golang/go#78156). Call scs.New outside the bubble, because it starts a
// goroutine that never ends.
package clustertest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

// Start starts a cluster of nodes with the names n1, n2 and so on. It returns when every
// node serves. The nodes are closed when the test ends.
//
// Two settings differ from production's defaults: Memory is 64 MiB, and RequestTimeout is 10 s, so that a busy machine fails
// no test. If production has a shorter RequestTimeout, set that to see which calls fail during a [Pause].
//
// Start passes the Config of each node to the change functions before the node starts. To add a node
// or a client later, call Start again, and set Name and Join there. Inside synctest.Test that is the only way,
// because cluster.Start opens real sockets, which stop the virtual time.
func Start(t testing.TB, nodes int, change ...func(*cluster.Config)) []*cluster.Node {
	t.Helper()
	start := func(cfg cluster.Config) (*cluster.Node, error) { return cluster.Start(context.Background(), cfg) }
	if inBubble() {
		host := hostOf(t)
		start = func(cfg cluster.Config) (*cluster.Node, error) { return startOn(host, cfg) }
	}
	var list []*cluster.Node
	t.Cleanup(func() { closeAll(t, list) })
	for i := range nodes {
		cfg := cluster.Config{Name: fmt.Sprint("n", i+1), Memory: 64 << 20, RequestTimeout: 10 * time.Second}
		for _, f := range change {
			f(&cfg)
		}
		if i > 0 {
			cfg.Join = append(cfg.Join, list[0].GossipAddr())
		}
		n, err := start(cfg)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, n)
	}
	return list
}

// closeAll closes all nodes at the same time.
func closeAll(t testing.TB, nodes []*cluster.Node) {
	var closing sync.WaitGroup
	for _, n := range nodes {
		closing.Go(func() {
			if err := n.Close(); err != nil {
				t.Errorf("clustertest: closing %s: %v", n.Name(), err)
			}
		})
	}
	closing.Wait()
}
