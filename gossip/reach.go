package gossip

import (
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// Reached reports whether another member has ever reached this node at Addr, by UDP or by TCP.
// A node that only dials this one as a seed does not count: it may use another address.
func (g *Gossip) Reached() bool { return g.transport.reached.Load() }

// udpFailures is how many probes of one member in a row must fail by UDP and succeed by TCP before
// the log says so. A pause or a lost packet causes a few.
const udpFailures = 10

// udpWatch warns once if UDP is blocked. It is memberlist's PingDelegate.
type udpWatch struct {
	warn func(member string)

	mu     sync.Mutex     // guards all below
	failed map[string]int // by member: probes that only TCP answered, since the last answer by UDP
	warned bool
}

// read looks at a line of memberlist's log for a probe that failed by UDP and succeeded by TCP. memberlist has no callback
// for that.
func (w *udpWatch) read(line string) {
	rest, found := strings.CutPrefix(line, "gossip: Was able to connect to ")
	member, _, _ := strings.Cut(rest, " over TCP ")
	if found && w.count(member) {
		w.warn(member)
	}
}

// count notes a probe that needed TCP, and reports whether it is time for the warning.
func (w *udpWatch) count(member string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failed == nil || len(w.failed) > MaxMembers {
		w.failed = make(map[string]int)
	}
	w.failed[member]++
	due := w.failed[member] >= udpFailures && !w.warned
	w.warned = w.warned || due
	return due
}

// NotifyPingComplete resets a member's count of failures, because it has answered a probe by UDP.
func (w *udpWatch) NotifyPingComplete(n *memberlist.Node, _ time.Duration, _ []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.failed, n.Name)
}

// AckPayload adds nothing to the answer to a probe.
func (*udpWatch) AckPayload() []byte { return nil }
