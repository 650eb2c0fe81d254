package simnet

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

const firstPort = 32768

// Host is a machine. Network.mu guards its fields.
type Host struct {
	net       *Network
	name      string
	addr      netip.Addr
	powered   bool
	clock     wallClock
	port      uint16 // the next free port to try
	processes []*Process
	listeners map[uint16]*Listener

	uplink *uplink // nil: it has no limit
}

// Name returns the host's name.
func (h *Host) Name() string { return h.name }

// Addr returns the host's IP address.
func (h *Host) Addr() string {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return h.addr.String()
}

// setAddr gives the host an address.
func (h *Host) setAddr(addr netip.Addr) {
	if o := h.net.byAddr[addr]; o != nil && o != h {
		panic(fmt.Sprintf("sim: address %v for host %q belongs to %q", addr, h.name, o.name))
	}
	delete(h.net.byAddr, h.addr)
	h.addr = addr
	h.net.byAddr[addr] = h
}

// Crash takes the host's power. Its processes end, and what they had written is lost unless
// it has arrived. Their peers are not told.
func (h *Host) Crash() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.powered = false
	h.terminate()
}

// Remove ends the host as a pod ends. The kernel closes the streams of its processes, and then
// the address answers nothing. So what is lost on its way to a peer is not sent again.
func (h *Host) Remove() {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	for _, p := range h.processes {
		for _, c := range slices.Clone(p.conns) {
			c.close()
		}
		p.conns = nil // or terminate would take back what they have sent
	}
	h.powered = false
	h.terminate()
}

// terminate ends all processes without telling their peers.
func (h *Host) terminate() {
	for len(h.processes) > 0 {
		h.processes[0].terminate()
	}
}

// reachable reports whether the host has power and still has this address.
func (h *Host) reachable(at netip.Addr) bool { return h.powered && h.net.byAddr[at] == h }

// Restart gives the host its power back, without processes. If addr is not empty, it is the
// host's new address. The host then answers with a reset when something arrives for an old
// process.
func (h *Host) Restart(addr string) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.terminate()
	if addr != "" {
		h.setAddr(netip.MustParseAddr(addr))
	}
	h.powered = true
}

// Process starts a process on the host.
func (h *Host) Process() *Process {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	p := &Process{net: h.net, host: h, addr: h.addr, alive: h.powered && !h.net.closed}
	if p.alive {
		h.processes = append(h.processes, p)
	}
	return p
}

// Process is a program on a host, as the network sees it. Network.mu guards its fields.
type Process struct {
	net    *Network
	host   *Host
	addr   netip.Addr
	alive  bool
	frozen bool

	conns     []*conn // in the order in which they connected
	dials     []*conn // not connected yet
	listeners []*Listener
}

// Kill ends the process at once. What it had written is lost unless it has arrived. Its
// host resets its streams.
func (p *Process) Kill() {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	for _, c := range slices.Clone(p.conns) {
		c.abort()
	}
	p.terminate()
}

// terminate ends the process without telling its peers.
func (p *Process) terminate() {
	if !p.alive {
		return
	}
	p.alive = false
	p.thaw()
	for _, c := range slices.Clone(p.conns) {
		c.discard()
	}
	for _, c := range p.dials {
		c.notify()
	}
	for _, l := range slices.Clone(p.listeners) {
		l.close()
	}
	p.host.processes = slices.DeleteFunc(p.host.processes, func(o *Process) bool { return o == p })
	p.net.atTimeouts(func(idleOnly bool) {
		for _, name := range p.net.names() {
			for _, c := range p.net.streams(name, p.host.name) {
				if !c.peer.proc.alive {
					c.timeOut(idleOnly)
				}
			}
		}
	})
}

// Freeze cuts the process off from the network. Its host still accepts what arrives for it.
func (p *Process) Freeze() {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	p.frozen = p.alive
}

// Thaw connects a frozen process again.
func (p *Process) Thaw() {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	p.thaw()
}

func (p *Process) thaw() {
	if !p.frozen {
		return
	}
	p.frozen = false
	for _, c := range slices.Concat(p.conns, p.dials) {
		c.notify()
	}
	for _, l := range p.listeners {
		l.thaw()
	}
}

// freePort returns a port without a listener.
func (h *Host) freePort() uint16 {
	for {
		p := h.port
		if h.port++; h.port < firstPort {
			h.port = firstPort
		}
		if h.listeners[p] == nil {
			return p
		}
	}
}

// wallClock is a host's clock for the time of day. It may be wrong, drift and jump.
// Network.mu guards it.
type wallClock struct {
	ahead time.Duration // of the true time, when since was
	drift float64       // seconds gained in each second
	since time.Duration // on the network's clock
}

func (w *wallClock) error(now time.Duration) time.Duration {
	return w.ahead + time.Duration(float64(now-w.since)*w.drift)
}

// Now returns the time of day on the host. Only this clock can be wrong: all hosts share
// the monotonic clock of the bubble.
func (h *Host) Now() time.Time {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	now := h.net.now()
	return h.net.start.Add(now + h.clock.error(now))
}

// SetClock sets the host's wall clock ahead of the true time, or behind it if ahead is
// negative. From then on it gains drift seconds in each second.
func (h *Host) SetClock(ahead time.Duration, drift float64) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.clock = wallClock{ahead: ahead, drift: drift, since: h.net.now()}
}

// JumpClock moves the host's wall clock by a duration.
func (h *Host) JumpClock(by time.Duration) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.clock.ahead += by
}
