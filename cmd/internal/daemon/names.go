package daemon

import (
	"fmt"
	"sync"

	"github.com/peercache/peercache/cluster"
)

// maxNames is how many caches clients can write to through one node. The cluster has a
// limited number of caches, and never removes one.
const maxNames = 128

// names has the caches that clients have written to through this node.
type names struct {
	mu   sync.Mutex // guards seen
	seen map[string]bool
}

// add adds a cache, or returns an error if there are too many.
func (n *names) add(name string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.seen[name] {
		return nil
	}
	if len(n.seen) >= maxNames {
		return fmt.Errorf("%w: clients have written to %d caches through this node, which is the limit", cluster.ErrTooManyCaches, maxNames)
	}
	if n.seen == nil {
		n.seen = make(map[string]bool)
	}
	n.seen[name] = true
	return nil
}
