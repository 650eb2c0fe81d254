package contents

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// Pieces of slots arrive in the order in which they were requested on a connection. So a node runs only as many fetches as
// keep the link busy, and queues the others, where an urgent one can pass them. That window adapts to the pieces' latency.

const (
	leastWindow = 4
	mostWindow  = fetchesAtATime * 3 / 4 // below the total limit, so that a member that hangs leaves room for the others
	// queueDelay is the latency that counts as congestion: the window shrinks if a piece takes longer than 1.5 times the
	// fastest piece plus queueDelay.
	queueDelay = 10 * time.Millisecond
)

// donor queues the fetches of slots from one member. Contents.mu guards it.
type donor struct {
	waiting map[protocol.Fetch]bool
	order   []protocol.Fetch // the queue, oldest first; it may still list fetches that Hurry has started
	running int
	window  int           // how many fetches may run at once; only Hurry exceeds it
	fastest time.Duration // the shortest time that a piece from this member has taken
}

// Fetch gets the entries of a slot that this node lacks, after the fetches that are queued. It does not wait.
func (c *Contents) Fetch(f protocol.Fetch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.givers[f.From]
	if g == nil {
		g = &donor{waiting: make(map[protocol.Fetch]bool), window: leastWindow, fastest: pieceFor}
		c.givers[f.From] = g
	}
	g.waiting[f] = true
	g.order = append(g.order, f)
	c.fillWindow(g)
}

// Hurry starts a fetch now, if it is still queued.
func (c *Contents) Hurry(f protocol.Fetch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.givers[f.From]; g != nil && g.waiting[f] {
		c.startFetch(g, f)
	}
}

// fillWindow starts queued fetches from g until its window is full. The caller holds mu.
func (c *Contents) fillWindow(g *donor) {
	for len(g.order) > 0 {
		if g.running >= g.window {
			return
		}
		f := g.order[0]
		g.order = g.order[1:]
		if g.waiting[f] {
			c.startFetch(g, f)
		}
	}
}

// startFetch starts the queued fetch f in a goroutine. The caller holds mu.
func (c *Contents) startFetch(g *donor, f protocol.Fetch) {
	delete(g.waiting, f)
	started := c.cfg.Go(func(ctx context.Context) { // ends with the fetch
		c.fetch(ctx, f)
		c.endFetch(f.From)
	})
	if started {
		g.running++
	}
}

func (c *Contents) endFetch(from protocol.Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.givers[from]
	g.running--
	c.fillWindow(g)
	if g.running == 0 {
		delete(c.givers, from)
	}
}

// adjustWindow grows or shrinks the number of parallel fetches from a member, given how long a piece from it has taken.
func (c *Contents) adjustWindow(from protocol.Member, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.givers[from]
	g.fastest = min(g.fastest, took)
	if g.running <= leastWindow {
		g.fastest = took // reset the baseline, because so few fetches cannot have caused a delay
	}
	if took > g.fastest*3/2+queueDelay {
		g.window = max(g.window-1, leastWindow)
	} else if len(g.waiting) > 0 {
		g.window = min(g.window+1, mostWindow)
	}
	c.fillWindow(g)
}
