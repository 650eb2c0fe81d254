package fleet

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/peercache/peercache/tests/tools/ports"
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
	port, err := ports.Find()
	if err != nil {
		return nil, err
	}
	seed := []*Node{{Gossip: ports.Addr(port)}}
	nodes, errs := make([]*Node, len(ended)), make([]error, len(ended))
	var starting sync.WaitGroup
	for i, n := range ended {
		own := port
		starting.Go(func() { nodes[i], errs[i] = f.launch(ctx, n.Name, own, seed) }) // ends with launch
		port = 0
	}
	starting.Wait()
	for _, n := range nodes {
		if n != nil {
			f.nodes = append(f.nodes, n)
		}
	}
	return nodes, errors.Join(errs...)
}
