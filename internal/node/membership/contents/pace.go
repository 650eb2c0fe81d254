package contents

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// A piece that was asked for cannot be overtaken on its connection. So a node runs only as many fetches as keep the link
// busy, and the others wait here, where an urgent one can pass them. The number follows the delay of the pieces.

const (
	leastWindow = 4
	mostWindow  = fetchesAtATime * 3 / 4 // so a member that hangs leaves room for the others
	// queueDelay is how much longer than one and a half times the fastest piece another may take, before the window shrinks.
	queueDelay = 10 * time.Millisecond
)

// donor has the fetches from one member. Contents.mu guards it.
type donor struct {
	waiting map[protocol.Fetch]bool
	order   []protocol.Fetch // of their arrival; it also has some that were urgent and have begun
	running int
	window  int           // with so many running, only an urgent fetch starts
	fastest time.Duration // of its pieces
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

// fillWindow starts as many fetches as there is room for. The caller holds mu.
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

// startFetch starts a fetch that waits. The caller holds mu.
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

// adjustWindow is told how long a piece of a running fetch has taken.
func (c *Contents) adjustWindow(from protocol.Member, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.givers[from]
	g.fastest = min(g.fastest, took)
	if g.running <= leastWindow {
		g.fastest = took // so few fetches are not the cause of a delay
	}
	if took > g.fastest*3/2+queueDelay {
		g.window = max(g.window-1, leastWindow)
	} else if len(g.waiting) > 0 {
		g.window = min(g.window+1, mostWindow)
	}
	c.fillWindow(g)
}
