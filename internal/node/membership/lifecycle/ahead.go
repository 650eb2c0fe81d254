package lifecycle

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/protocol"
)

// Before members join or leave, the future holders of each slot copy its entries ahead from the owner, which goes on
// serving. That keeps the switch to the new routing table short.

// stagedFor is how long a node keeps the entries that it has copied ahead, if the expected routing table does not come.
const stagedFor = time.Minute

const mostFruitless = 3 // how many attempts to copy from one owner may bring nothing before the copier gives up

// copier copies the entries of this node's future slots before a join or leave takes effect. It remembers the slots that
// it has, so when the planned ring changes, it copies only the difference.
type copier struct {
	cfg    *Config
	pieces atomic.Uint64             // counts the pieces of entries that have arrived
	latest atomic.Pointer[ring.Ring] // the planned ring of the latest call of copyFor

	mu      sync.Mutex              // guards what follows; taken before a slot's lock, and never held across the network
	copied  map[int]protocol.Member // maps each copied slot to the owner that sent it; nil if nothing is copied ahead
	running int                     // how many calls of copyFor are running
	usedAt  time.Duration
	job     *copyJob // the last copy that a wave's leader has ordered
}

type copyJob struct {
	present, next *ring.Ring
	stopped       atomic.Bool
	done          atomic.Bool
}

// follow copies this node's slots of the ring next in the background, and reports whether that is done. If a copy for
// another ring is running, follow only stops it, so the caller has to call again.
func (c *copier) follow(v *members.View, next *ring.Ring) (done bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.usedAt = c.cfg.Clock.Uptime()
	if last := c.job; last != nil {
		if last.present == v.Ring && last.next == next && !last.stopped.Load() {
			return last.done.Load()
		}
		last.stopped.Store(true)
		if !last.done.Load() {
			return false
		}
	}
	c.dropExcept(next)
	job := &copyJob{present: v.Ring, next: next}
	c.job = job
	c.cfg.Tasks.Go(func(ctx context.Context) { // ends with the copying
		c.copyFor(ctx, v, next, &job.stopped)
		job.done.Store(true)
	})
	return false
}

// stop ends the background copy that follow has started, once the pieces in flight have arrived.
func (c *copier) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.job != nil {
		c.job.stopped.Store(true)
	}
}

// copyFor copies the slots that this node will hold in the ring next, from all their owners in parallel. stopped is nil
// outside a wave, and then copyFor gives up on an owner after the first attempt that brings nothing.
func (c *copier) copyFor(ctx context.Context, v *members.View, next *ring.Ring, stopped *atomic.Bool) {
	c.latest.Store(next)
	c.count(1)
	defer c.count(-1)
	wanted := func() bool { return ctx.Err() == nil && (stopped == nil || !stopped.Load()) }
	from := c.lacking(v, next)
	c.expectExtras(next)
	tasks.Each(maps.Keys(from), func(p *peers.Peer) {
		fruitless := 0
		for slots := from[p]; wanted(); {
			c.awaitPeer(ctx, p)
			err := c.cfg.Contents.Copy(ctx, p, slots, func(arrived []int) bool {
				c.note(p.ID, arrived)
				return wanted()
			})
			if err == nil || !wanted() {
				return
			}
			rest := c.lacking(v, next)[p]
			if len(rest) >= len(slots) {
				fruitless++
			}
			if fruitless == mostFruitless || fruitless > 0 && stopped == nil {
				c.cfg.Log.Debug("cluster: copying ahead failed: the rest comes with the slots", "member", p.Name, "err", err)
				return
			}
			slots = rest
		}
	})
}

// expectExtras tells the slots which of them are copied for an extra backup, for which nothing may be evicted.
func (c *copier) expectExtras(next *ring.Ring) {
	for slot := range cache.Slots {
		if !next.Holds(c.cfg.Name, slot) {
			continue
		}
		h, ok := next.Extra(slot)
		extra := ok && next.Names()[h] == c.cfg.Name
		c.cfg.Slots.Visit(slot, func(s *protocol.Slot, _ *protocol.Out) { s.ExpectExtra(extra) })
	}
}

func (c *copier) count(calls int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running += calls
	c.usedAt = c.cfg.Clock.Uptime()
	if c.copied == nil {
		c.copied = make(map[int]protocol.Member)
	}
}

func (c *copier) note(owner protocol.Member, slots []int) {
	c.pieces.Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, slot := range slots {
		c.copied[slot] = owner
	}
}

// lacking returns this node's slots of the ring next that are not copied yet, grouped by their present owner.
func (c *copier) lacking(v *members.View, next *ring.Ring) map[*peers.Peer][]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	from := make(map[*peers.Peer][]int)
	for slot := range cache.Slots {
		owner := v.Owner(slot)
		switch {
		case owner == nil || v.Holds(slot):
			delete(c.copied, slot)
		case next.Holds(c.cfg.Name, slot) && c.copied[slot] != owner.ID:
			from[owner.Peer] = append(from[owner.Peer], slot)
		}
	}
	return from
}

// dropExcept frees the slots that were copied ahead and that this node does not hold in the ring next. The caller holds mu.
func (c *copier) dropExcept(next *ring.Ring) {
	for slot := range c.copied {
		if !next.Holds(c.cfg.Name, slot) {
			delete(c.copied, slot)
			c.cfg.Slots.Look(slot, (*protocol.Slot).DropStaged)
		}
	}
}

// tick frees the entries that were copied ahead, once the copier has been idle for stagedFor.
func (c *copier) tick(now time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.copied == nil || c.running > 0 || now < c.usedAt+stagedFor {
		return
	}
	c.copied = nil
	c.job = nil
	for slot := range cache.Slots {
		c.cfg.Slots.Look(slot, (*protocol.Slot).DropStaged)
	}
}

// awaited returns the slots that the latest copyFor has yet to copy, grouped by their owner.
func (c *copier) awaited(v *members.View) map[*peers.Peer][]int {
	next := c.latest.Load()
	if next == nil {
		return nil
	}
	return c.lacking(v, next)
}

// awaitPeer waits until a peer is connected or its member is gone, for peers.DialFor at most.
func (c *copier) awaitPeer(ctx context.Context, p *peers.Peer) {
	ctx, cancel := context.WithTimeout(ctx, peers.DialFor)
	defer cancel()
	c.cfg.Members.Until(ctx, func() bool { return p.Connected() || c.cfg.Peers.Get(p.ID) != p })
}
