package fleet

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/peercache/peercache/tests/tools/testutil"
)

// UseFolders says whether the nodes that start from now on have a data folder. Those of one name have the same one.
func (f *Fleet) UseFolders(on bool) { f.folders = on }

// StopAll stops nodes as Stop does, one every so often, without waiting for one before the next.
func (f *Fleet) StopAll(ctx context.Context, nodes []*Node, apart time.Duration) error {
	errs := make([]error, len(nodes))
	var stopping sync.WaitGroup
	for i, n := range nodes {
		stopping.Go(func() { // ends with Stop
			time.Sleep(time.Duration(i) * apart)
			errs[i] = f.Stop(ctx, n)
		})
	}
	stopping.Wait()
	return errors.Join(errs...)
}

// StartAll starts a new process for each of the nodes, all at once, and returns when they serve.
func (f *Fleet) StartAll(ctx context.Context, ended []*Node) ([]*Node, error) {
	port, err := testutil.FindPort()
	if err != nil {
		return nil, err
	}
	gossipPorts := make([]int, len(ended))
	gossipPorts[0] = port
	return f.startAt(ctx, ended, gossipPorts, []*Node{{Gossip: testutil.Loopback(port)}})
}

// StartAgain is StartAll at the old addresses for gossip, where the other members look for the nodes. It is for
// nodes with a network of their own, in which nobody else can have taken the ports.
func (f *Fleet) StartAgain(ctx context.Context, ended, join []*Node) ([]*Node, error) {
	var gossipPorts []int
	for _, n := range ended {
		addr, err := netip.ParseAddrPort(n.Gossip)
		if err != nil {
			return nil, err
		}
		gossipPorts = append(gossipPorts, int(addr.Port()))
	}
	return f.startAt(ctx, ended, gossipPorts, join)
}

func (f *Fleet) startAt(ctx context.Context, ended []*Node, gossipPorts []int, join []*Node) ([]*Node, error) {
	nodes, errs := make([]*Node, len(ended)), make([]error, len(ended))
	var starting sync.WaitGroup
	for i, n := range ended {
		starting.Go(func() { nodes[i], errs[i] = f.launch(ctx, n.Name, gossipPorts[i], join) }) // ends with launch
	}
	starting.Wait()
	for _, n := range nodes {
		if n != nil {
			f.nodes = append(f.nodes, n)
		}
	}
	return nodes, errors.Join(errs...)
}
