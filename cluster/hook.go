package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster/internal/memory"
	"github.com/peercache/peercache/cluster/internal/registry"
	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/internal/hook"
)

func init() { hook.Cluster = hooks{} }

// hooks is all that the test harness, the session stores and the Redis listener can do beyond the public API.
type hooks struct{}

func (hooks) Env(config any) *hook.Env  { return &config.(*Config).env }
func (hooks) Probe(node any) hook.Probe { return probe{node.(*Node)} }
func (hooks) NewRings() any             { return new(ring.Recent) }

func (hooks) Attached(node any) *sync.Map { return &node.(*Node).attached }

func (hooks) Begin(ctx context.Context, config any) (any, error) {
	n, err := listen(ctx, config.(Config))
	if err == nil {
		n.tasks.Go(func(ctx context.Context) { _ = n.join(ctx) }) // ends with the node
	}
	return n, err
}

type probe struct{ n *Node }

func (p probe) Joined() <-chan struct{} { return p.n.joined }
func (p probe) Served() int             { return p.n.slots.Served() }

func (p probe) Table() (digest uint64, active int) {
	table := p.n.members.View().Table
	return table.Digest, len(table.Active)
}

func (p probe) Connected() (count int) {
	for _, peer := range p.n.peers.All() {
		if peer.Connected() {
			count++
		}
	}
	return count
}

func (hooks) Cache(c any) hook.Cache { return c.(interface{ hooked() hook.Cache }).hooked() }

func (c *Cache[V]) hooked() hook.Cache { return hookedCache[V]{c} }

type hookedCache[V any] struct{ c *Cache[V] }

func (h hookedCache[V]) Hit(key string) ([]byte, bool) {
	var f found
	if ns := h.c.known(); h.c.n.hit(ns, ns.Hasher.Hash(key), key, &f) {
		return f.Value, true
	}
	return nil, false
}

func (h hookedCache[V]) Prefetch(keys []string, values bool) {
	var room [memory.PrefetchKeys]uint64
	hasher := h.c.known().Hasher
	for part := range slices.Chunk(keys, len(room)) {
		for i, key := range part {
			room[i] = hasher.Hash(key)
		}
		h.c.n.memory.Prefetch(room[:len(part)], values)
	}
}

func (h hookedCache[V]) AddSet(ctx context.Context, to hook.Batch, key string, value []byte, ttl time.Duration, err *error) hook.Batch {
	b, ok := to.(*batch)
	if !ok {
		b = h.c.n.newBatch(batchWrites)
	}
	opts := []SetOption{{ttl: ttl, hasTTL: ttl != 0}}
	any(h.c).(*Cache[[]byte]).addSet(ctx, b, key, value, opts, err)
	return b
}

func (h hookedCache[V]) WriteTimeout() time.Duration {
	return max(h.c.n.cfg.RequestTimeout, h.c.o.WriteTimeout)
}

func (h hookedCache[V]) AdoptEdits() { h.c.adopts = h.c.raw }

func (h hookedCache[V]) ClearedWithin(d time.Duration) bool {
	ns := h.c.known()
	if ns.Number == registry.Unlisted {
		return false
	}
	cleared := h.c.n.caches.Of(ns.Number).Count
	return cleared > 0 && h.c.n.clock.Age(cleared) < d || h.c.n.members.Follower.Behind()
}

func (h hookedCache[V]) Staying() bool { return h.c.n.errands.Open() && !h.c.n.shut.Load() }

func (h hookedCache[V]) Go(f func(context.Context)) bool { return h.c.n.errands.Go(h.c.n.tasks, f) }

func (h hookedCache[V]) CountPostponed() { h.c.known().Counts.Postponed.Add(1) }

func (h hookedCache[V]) CountPostponeFailed(why error) {
	ns := h.c.known()
	if count := ns.Counts.PostponesFailed.Add(1); count&(count-1) == 0 { // the 1st, 2nd, 4th and so on
		h.c.n.log.Warn("cluster: a background save of a session has failed, so the session ends earlier", "cache", ns.Name, "count", count, "err", why)
	}
}
