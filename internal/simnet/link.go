package simnet

import (
	"math/rand/v2"
	"syscall"
	"time"
)

// Link has the properties of one route: from one host to another, in one direction.
type Link struct {
	Latency   time.Duration // the minimum
	Jitter    time.Duration // the most that chance adds to it
	Loss      float64       // probability for a packet or a segment; lost segments are sent again
	Bandwidth int           // bytes a second; 0 means no limit
	Cut       Cut
	Filter    Filter
	// MTU is the size of the longest packet or segment that arrives, with its headers. 0 means no limit. Nothing
	// tells the sender of that limit, so a stream stalls at its first longer segment.
	MTU int
}

// LAN returns a link like that between two machines in one room.
func LAN() Link { return Link{Latency: 200 * time.Microsecond, Jitter: 800 * time.Microsecond} }

// Cut says whether a route is open.
type Cut uint8

const (
	// Open routes let everything through.
	Open Cut = iota
	// Refuse acts like a firewall that rejects: it refuses connections and resets streams.
	Refuse
	// BlackHole drops everything silently.
	BlackHole
)

// Filter says which streams an open route drops silently, as a firewall does. Packets still get through.
type Filter uint8

const (
	// NoStreams drops none.
	NoStreams Filter = iota
	// PlainStreams drops all but those of a Transport.
	PlainStreams
	// AllStreams drops those too.
	AllStreams
)

// The sizes of the headers, with that of IP.
const (
	packetHeader  = 28
	segmentHeader = 52
)

func (l *Link) fits(size int) bool { return l.MTU == 0 || size <= l.MTU }

// cutFor returns what the route does to a stream.
func (l *Link) cutFor(c *conn) Cut {
	if l.Cut == Open && (l.Filter == AllStreams || l.Filter == PlainStreams && !c.ofTransport) {
		return BlackHole
	}
	return l.Cut
}

const (
	// maxBacklog is how long packets wait for bandwidth at most. Then they are dropped.
	maxBacklog = 100 * time.Millisecond
	loopback   = 20 * time.Microsecond
	// When an idle stream and a busy one end after they were cut off.
	keepAliveFor  = 35 * time.Second
	retransmitFor = 15 * time.Minute
	firstResend   = 200 * time.Millisecond
	lastResend    = 2 * time.Minute
)

// route carries everything from one host to another, in one direction.
type route struct {
	Link
	rand      *rand.Rand
	busyUntil time.Duration // when it has sent everything so far
	epoch     uint64        // counts changes of Cut
}

// route returns the route between two hosts. The caller holds mu.
func (n *Network) route(from, to string) *route {
	key := [2]string{from, to}
	w := n.routes[key]
	if w == nil {
		w = &route{Link: n.cfg.Link, rand: n.random(from + " to " + to)}
		if from == to {
			w.Link = Link{Latency: loopback}
		}
		n.routes[key] = w
	}
	return w
}

// travel returns when something arrives that is sent now.
func (w *route) travel(now time.Duration, size int) time.Duration {
	w.busyUntil = max(w.busyUntil, now)
	if w.Bandwidth > 0 {
		w.busyUntil += time.Duration(float64(size) / float64(w.Bandwidth) * float64(time.Second))
	}
	at := w.busyUntil + w.Latency
	if w.Jitter > 0 {
		at += time.Duration(w.rand.Int64N(int64(w.Jitter) + 1))
	}
	return at
}

func (w *route) loses() bool { return w.Loss > 0 && w.rand.Float64() < w.Loss }

// SetLink changes the route from one host to another.
func (n *Network) SetLink(from, to string, l Link) { n.change(from, to, func(w *Link) { *w = l }) }

// Link returns the properties of the route from one host to another.
func (n *Network) Link(from, to string) Link {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.route(from, to).Link
}

// Cut cuts the route from one host to another, or opens it again.
func (n *Network) Cut(from, to string, c Cut) { n.change(from, to, func(w *Link) { w.Cut = c }) }

// Split cuts or opens all routes between the hosts of one side and those of the other, in
// both directions.
func (n *Network) Split(one, other []string, c Cut) {
	for _, a := range one {
		for _, b := range other {
			n.Cut(a, b, c)
			n.Cut(b, a, c)
		}
	}
}

// Heal opens all routes.
func (n *Network) Heal() {
	all := n.Hosts()
	n.Split(all, all, Open)
}

// ResetStreams resets every stream between two hosts, on both sides and at once. Segments that
// have not arrived are lost.
func (n *Network) ResetStreams(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.streams(a, b) {
		c.peer.fail(syscall.ECONNRESET)
		c.fail(syscall.ECONNRESET)
	}
}

// ForgetStreams acts like a firewall between two hosts that restarts and forgets all
// streams. Nothing arrives on them any more, and neither side is told. New streams work.
func (n *Network) ForgetStreams(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.streams(a, b) {
		c.out.lost, c.peer.out.lost = true, true
		n.atTimeouts(func(idleOnly bool) {
			c.timeOut(idleOnly)
			c.peer.timeOut(idleOnly)
		})
	}
}

// streams returns the sides on one host of its streams to another.
func (n *Network) streams(at, peer string) (list []*conn) {
	if h := n.hosts[at]; h != nil {
		for _, p := range h.processes {
			for _, c := range p.conns {
				if c.peer.proc.host.name == peer {
					list = append(list, c)
				}
			}
		}
	}
	return list
}

// atTimeouts calls f twice for streams that are cut off now: when idle ones end, and when
// all others do.
func (n *Network) atTimeouts(f func(idleOnly bool)) {
	n.at(n.now()+keepAliveFor, func() { f(true) })
	n.at(n.now()+retransmitFor, func() { f(false) })
}

// timeOut ends this side of a stream. With idleOnly it spares one that has something to send.
func (c *conn) timeOut(idleOnly bool) {
	if !idleOnly || len(c.out.queue) == 0 {
		c.fail(syscall.ETIMEDOUT)
	}
}

func (n *Network) change(from, to string, f func(*Link)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	w := n.route(from, to)
	before := w.Link
	f(&w.Link)
	if before.Cut == w.Cut && before.Filter == w.Filter {
		return
	}
	w.epoch++
	for _, c := range n.streams(to, from) {
		if w.cutFor(c) == Open { // the writers learn what their peers read in the meantime
			c.out.unacked = 0
			c.notify()
		}
	}
	if w.Cut == Open && w.Filter == NoStreams {
		return
	}
	epoch := w.epoch
	n.atTimeouts(func(idleOnly bool) {
		for _, c := range append(n.streams(from, to), n.streams(to, from)...) { // a stream needs both routes
			if w.epoch == epoch && w.cutFor(c) != Open {
				c.timeOut(idleOnly)
			}
		}
	})
}
