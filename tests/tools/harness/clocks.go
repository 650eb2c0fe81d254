package harness

import (
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
)

// Drift moves the clock of a node's host in steps that the node follows, as if it had drifted. A jump forward would be ignored.
func Drift(h *simnet.Host, n *cluster.Node, by time.Duration) {
	clock := node.Of(n).Clock
	for by != 0 {
		step := min(by, 4*time.Second)
		h.JumpClock(step)
		clock.Wall()
		by -= step
	}
}

// Suspension has the clocks of a machine that can be suspended. It does not stop the node, which Freeze does.
type Suspension struct {
	mu    sync.Mutex // guards what follows
	since time.Time  // zero: the machine runs
	slept time.Duration
}

// Install gives a node these clocks. Its goroutines may go on during a suspension, and then see all of them stand still.
func (x *Suspension) Install(c *cluster.Config) {
	env, start := Env(c), time.Now()
	wall := env.Wall
	env.Wall = func() time.Time {
		running, _ := x.lengths()
		return wall().Add(-running)
	}
	env.Monotonic = func() time.Duration {
		running, ended := x.lengths()
		return time.Since(start) - running - ended
	}
	env.Slept = func() time.Duration {
		_, ended := x.lengths()
		return ended
	}
}

func (x *Suspension) lengths() (running, ended time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.since.IsZero() {
		running = time.Since(x.since)
	}
	return running, x.slept
}

// Begin stops the clocks.
func (x *Suspension) Begin() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.since = time.Now()
}

// End lets them go on, if they are stopped. Only the time of day makes up for the suspension.
func (x *Suspension) End() {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.since.IsZero() {
		x.slept += time.Since(x.since)
		x.since = time.Time{}
	}
}
