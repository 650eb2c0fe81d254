package simnet

import (
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// DefaultBuffer is how many bytes a stream holds in each direction. The kernels of two
// hosts hold about as much.
const DefaultBuffer = 512 << 10

// Config configures a Network.
type Config struct {
	// Seed determines latencies and losses.
	Seed uint64
	// Link applies to every route until SetLink changes it.
	Link Link
}

// Network is a set of hosts and the routes between them. Its methods are safe for
// concurrent use.
type Network struct {
	cfg   Config
	start time.Time

	// mu guards the rest, and the fields of all hosts, processes, routes and streams.
	// Nothing waits while holding it.
	mu     sync.Mutex
	closed bool
	hosts  map[string]*Host
	byAddr map[netip.Addr]*Host
	routes map[[2]string]*route
	stats  Stats
	digest uint64
}

// Stats count what a network has carried.
type Stats struct {
	Dials     uint64 // attempts to open a stream
	Bytes     uint64 // sent on streams
	Packets   uint64 // sent
	InPackets uint64 // bytes of these
}

// New returns a network. Close ends it.
func New(cfg Config) *Network {
	return &Network{
		cfg: cfg, start: time.Now(),
		hosts: make(map[string]*Host), byAddr: make(map[netip.Addr]*Host), routes: make(map[[2]string]*route),
	}
}

// Close ends the network and all processes on it. Calls that wait return an error.
func (n *Network) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	for _, h := range n.hosts {
		h.terminate()
	}
}

// Stats returns the counts so far.
func (n *Network) Stats() Stats {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.stats
}

// Digest returns a hash of all bytes that were sent so far, with their order and their times.
func (n *Network) Digest() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.digest
}

// addToDigest is called with mu held.
func (n *Network) addToDigest(sent []byte) {
	const prime = 1099511628211 // that of FNV
	n.digest = (n.digest*prime+uint64(n.now()))*prime + uint64(crc32.ChecksumIEEE(sent))
}

// Host adds a host. It panics if the name or the address is taken, or if addr is not an
// address: that is a mistake in the test.
func (n *Network) Host(name, addr string) *Host {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[name] != nil {
		panic(fmt.Sprintf("sim: there is already a host %q", name))
	}
	h := &Host{net: n, name: name, powered: true, port: firstPort, listeners: make(map[uint16]*Listener)}
	n.hosts[name] = h
	h.setAddr(netip.MustParseAddr(addr))
	return h
}

// random returns a new source of random numbers for a name.
func (n *Network) random(name string) *rand.Rand {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // does not fail
	return rand.New(rand.NewPCG(n.cfg.Seed, h.Sum64()))
}

// now returns the time since New.
func (n *Network) now() time.Duration { return time.Since(n.start) }

// at calls a function at a time, with mu held.
func (n *Network) at(when time.Duration, do func()) {
	time.AfterFunc(when-n.now(), func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if !n.closed {
			do()
		}
	})
}

// names returns the names of all hosts, sorted, so that loops over them are the same in
// every run. The caller holds mu.
func (n *Network) names() []string {
	return slices.Sorted(maps.Keys(n.hosts))
}

// Hosts returns the names of all hosts, sorted.
func (n *Network) Hosts() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.names()
}
