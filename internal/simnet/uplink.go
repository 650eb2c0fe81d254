package simnet

import "time"

// Uplink is the one link through which a host sends to all others, as with tc's tbf.
//
// What is sent waits in the link's queue. While that is full, the rest waits in the buffers of its streams, and
// these are served round-robin, as congestion control would make them. So a byte waits behind the queue and behind
// its own stream, but not behind the buffers of other streams. A packet waits only behind the queue.
type Uplink struct {
	Bandwidth int           // bytes a second
	Queue     time.Duration // the queue's capacity, as the time that it takes to drain
}

// quantum is the largest segment on an uplink, in bytes. A stream sends about that much in each round-robin turn.
const quantum = 8 << 10

// uplink is the state of an Uplink. Network.mu guards it.
type uplink struct {
	Uplink
	busyUntil time.Duration // the simulated time at which the queue will be empty
	ready     []*conn       // the streams that wait for room in the queue
	scheduled bool          // a timer will call serve
}

// SetUplink limits what a host sends from now on, beside the limits of its routes.
func (n *Network) SetUplink(host string, u Uplink) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[host]
	if h.uplink == nil {
		h.uplink = new(uplink)
	}
	h.uplink.Uplink = u
}

// pass puts size bytes into the uplink's queue, and returns how long it takes until they have been sent. u may be nil.
func (u *uplink) pass(now time.Duration, size int) time.Duration {
	if u == nil {
		return 0
	}
	u.busyUntil = max(u.busyUntil, now) + time.Duration(size)*time.Second/time.Duration(u.Bandwidth)
	return u.busyUntil - now
}

// add registers a stream's newest segments as waiting for the uplink, and sends as many as its queue has room for.
func (u *uplink) add(c *conn, segments int) {
	c.out.unsent += segments
	if !c.out.hasTurn {
		c.out.hasTurn = true
		u.ready = append(u.ready, c)
	}
	u.serve(c.net)
}

// serve fills the queue from the streams that wait.
func (u *uplink) serve(n *Network) {
	for len(u.ready) > 0 && u.busyUntil <= n.now()+u.Queue {
		c := u.ready[0]
		u.ready = u.ready[1:]
		p := &c.out
		size, segments := 0, 0
		for ; p.unsent > 0 && size < quantum; p.unsent-- {
			size += len(p.queue[len(p.queue)-p.unsent].data)
			segments++
		}
		if segments > 0 {
			c.travel(size, segments)
		}
		p.hasTurn = p.unsent > 0
		if p.hasTurn {
			u.ready = append(u.ready, c)
		}
	}
	if len(u.ready) > 0 && !u.scheduled {
		u.scheduled = true
		n.at(u.busyUntil-u.Queue, func() {
			u.scheduled = false
			u.serve(n)
		})
	}
}

// segmentSize returns the longest segment of a stream.
func (c *conn) segmentSize() int {
	if c.proc.host.uplink != nil {
		return quantum
	}
	return maxSegment
}
