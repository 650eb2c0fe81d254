package local

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/callback"
)

// A cache runs a limited number of queries, and further misses wait. Without a cache, they would wait for a connection.
// A loader may read its own cache, and must not wait for the place that it holds. So each depth of such reads has a lane.

// maxDepth is the number of lanes. Deeper reads share the last one.
const maxDepth = 8

// lane limits the queries of one depth.
type lane struct {
	depth   int
	places  chan struct{} // has a place for each query that callers wait for
	running chan struct{} // also for the loaders that hang beyond the limit of abandoned ones
}

// depthIn is the key under which a loader's context has the depth of its own reads of a cache.
type depthIn struct{ cache any }

func newLanes() (lanes [maxDepth]*lane) {
	for depth := range lanes {
		lanes[depth] = &lane{depth, make(chan struct{}, callback.MaxLoaders), make(chan struct{}, 2*callback.MaxLoaders)}
	}
	return lanes
}

// takePlace waits until a further query may run, and returns the lane that has its place.
func (c *Cache[K, V]) takePlace(ctx context.Context) (*lane, error) {
	if err := c.parts.Gate.Check(ctx); err != nil {
		return nil, err
	}
	depth, _ := ctx.Value(depthIn{c}).(int)
	l := c.lanes[min(depth, maxDepth-1)]
	late := time.NewTimer(c.o.LoadTimeout)
	defer late.Stop()
	select {
	case l.places <- struct{}{}:
		return l, nil
	case <-late.C:
		return nil, fmt.Errorf("%w: %d queries run already, and no place was free within LoadTimeout", cluster.ErrOverloaded, cap(l.places))
	case <-ctx.Done():
		return nil, c.parts.Gate.Ended(ctx)
	}
}

func (l *lane) freePlace() { <-l.places }
