package simnet

import (
	"slices"
	"syscall"
	"time"

	"github.com/peercache/peercache/internal/base/backoff"
)

// pipe is one direction of a stream. It has what was written at one side and has not
// arrived at the other. Network.mu guards it.
type pipe struct {
	queue       []segment
	size        int           // bytes in queue
	unacked     int           // bytes that the peer has read while the route back was cut
	lastSent    time.Duration // when a segment was last sent
	lastArrival time.Duration // when it arrives; later segments do not arrive earlier
	// A stalled pipe waits for resendWait and then sends its queue again. The epoch changes
	// when it stalls, so that earlier arrivals are ignored.
	stalled    bool
	epoch      uint64
	resendWait time.Duration // doubles each time
	// lost means that nothing arrives any more, see Network.ForgetStreams.
	lost bool

	unsent  int  // so many segments at the end of queue wait for the host's uplink
	hasTurn bool // the uplink lists this stream
}

// segment is sent as one piece.
type segment struct {
	data      []byte
	connected bool // the first from the accepting side: the stream is connected
	fin       bool // the last one
}

// send adds a segment to the queue. If the pipe is not stalled, the segment leaves at once.
func (c *conn) send(s segment) {
	c.out.queue = append(c.out.queue, s)
	c.out.size += len(s.data)
	c.net.stats.Bytes += uint64(len(s.data))
	c.net.addToDigest(s.data)
	if !c.out.stalled {
		c.depart(len(s.data), 1)
	}
}

// depart sends the next segments, which have size bytes together.
func (c *conn) depart(size, segments int) {
	if u := c.proc.host.uplink; u != nil {
		u.add(c, segments)
		return
	}
	c.travel(size, segments)
}

// travel schedules the arrival of segments that leave now.
func (c *conn) travel(size, segments int) {
	n, p, w := c.net, &c.out, c.route()
	p.lastSent = n.now()
	at := w.travel(p.lastSent, size) + c.proc.host.uplink.pass(p.lastSent, size)
	for pause := backoff.New(firstResend, lastResend); w.loses(); {
		at += pause.Next()
		if at > p.lastSent+retransmitFor {
			p.later(n, p.lastSent+retransmitFor, func() { c.fail(syscall.ETIMEDOUT) })
			return
		}
	}
	p.lastArrival = max(at, p.lastArrival)
	p.later(n, p.lastArrival, func() { c.arrive(segments) })
}

// later calls f at a time, unless the epoch has changed by then.
func (p *pipe) later(n *Network, at time.Duration, f func()) {
	epoch := p.epoch
	n.at(at, func() {
		if p.epoch == epoch {
			f()
		}
	})
}

// arrive moves the first segments of the queue to the other side.
func (c *conn) arrive(segments int) {
	p, to, w := &c.out, c.peer, c.route()
	switch {
	case p.lost, w.cutFor(c) == BlackHole, w.Cut == Open && !to.proc.host.reachable(to.local.Addr()):
		c.stall()
		return
	case w.Cut == Refuse:
		c.fail(syscall.ECONNRESET)
		return
	case !w.fits(len(p.queue[0].data) + segmentHeader):
		c.stall()
		return
	case to.gone():
		if p.size > 0 { // a closed side still accepts the end of the stream
			to.sendReset()
		}
		p.drop()
		c.forgetIfDone()
		return
	}
	tooLong := slices.IndexFunc(p.queue[:segments], func(s segment) bool { return !w.fits(len(s.data) + segmentHeader) })
	if tooLong > 0 {
		segments = tooLong
		defer c.stall()
	}
	p.resendWait = 0
	for _, s := range p.queue[:segments] {
		p.size -= len(s.data)
		to.in = append(to.in, s.data...)
		to.connected = to.connected || s.connected
		to.eof = to.eof || s.fin
	}
	if p.queue = p.queue[segments:]; len(p.queue) == 0 {
		p.queue = nil
	}
	c.forgetIfDone()
	to.notify()
}

// stall stops the pipe for a while. Then it sends the queue again.
func (c *conn) stall() {
	p := &c.out
	if !c.proc.alive { // see Host.Remove
		p.drop()
		return
	}
	p.resendWait = min(max(2*p.resendWait, firstResend), lastResend)
	p.stalled, p.unsent = true, 0
	p.epoch++
	p.later(c.net, max(c.net.now(), p.lastSent+p.resendWait), func() {
		p.stalled = false
		c.depart(p.size, len(p.queue))
	})
}

// drop loses what has not arrived.
func (p *pipe) drop() {
	p.queue, p.size, p.unsent = nil, 0, 0
	p.epoch++
}
