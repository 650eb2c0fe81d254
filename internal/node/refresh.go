package node

import (
	"context"

	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/tasks"
)

// maxRefreshes is how many values of a cache a node refreshes at a time.
const maxRefreshes = 256

// refreshOf is the task of refreshing a value.
type refreshOf struct {
	namespace *registry.Namespace
	key       string
}

// refresh loads a new value for one that is served meanwhile, unless another node does. Of the
// cluster's nodes, one at a time runs the loader.
func (n *Node) refresh(ctx context.Context, o *op, l *loader) {
	ns := o.namespace
	started := ns.Refreshes.Add(1) <= maxRefreshes && n.tasks.Single(refreshOf{ns, o.key}, func(ending context.Context) { // ends with the loader
		defer ns.Refreshes.Add(-1)
		if f, _ := n.askOwner(context.WithoutCancel(ctx), o, l); f.turn != nil {
			<-f.turn.done
		}
		tasks.Sleep(ending, patience) // another node may be loading, or the loader has failed
	})
	if !started {
		ns.Refreshes.Add(-1)
	}
}
