package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"
)

// refusalKept outlasts the longest pause of Kubernetes between two starts of a container that fails.
const refusalKept = 6 * time.Minute

// refusal is the last time that a node at a seed's address turned out to be of another cluster.
type refusal struct {
	Seed
	at time.Time
}

// sightings are the first and the last time that a process has refused this node at a seed's address.
type sightings struct{ first, last time.Time }

// timeRefusal sets Refuser and RefusedFor of a seed's new outcome. It is called with seedsMu held.
func (g *Gossip) timeRefusal(s *Seed, before Seed) {
	var stranger *strangerError
	if !errors.As(s.Err, &stranger) {
		return
	}
	s.Refuser = hashID(cmp.Or(stranger.node, s.Addr)) // another program has no name
	first := cmp.Or(g.refusers[s.Refuser].first, s.At)
	g.refusers[s.Refuser] = sightings{first, s.At}
	s.RefusedFor = max(s.At.Sub(first), before.RefusedFor) // a load balancer may lead to several processes in turn
}

// forgetRefusers follows each round of the search, which adds at most one process for each address.
func (g *Gossip) forgetRefusers() {
	g.seedsMu.Lock()
	defer g.seedsMu.Unlock()
	maps.DeleteFunc(g.refusers, func(_ uint64, s sightings) bool { return time.Since(s.last) >= refusalKept })
}

// Refusals returns the addresses of Config.Join at which a node with another secret or of another cluster has run in
// the last 6 minutes, and which have had no member since. Such a node often ends at once, so Seeds seldom shows it.
//
// A node that calls this one does not say its port. So it counts for each address of its host that has no member.
func (g *Gossip) Refusals() []Seed {
	g.seedsMu.Lock()
	defer g.seedsMu.Unlock()
	g.forgetRefusals()
	var list []Seed
	for _, r := range g.refusals {
		list = append(list, r.Seed)
	}
	slices.SortFunc(list, func(a, b Seed) int { return strings.Compare(a.Addr, b.Addr) })
	return list
}

// forgetRefusals is called with seedsMu held.
func (g *Gossip) forgetRefusals() {
	maps.DeleteFunc(g.refusals, func(addr string, r refusal) bool {
		return time.Since(r.at) >= refusalKept || g.members.hasAt(addr)
	})
}

// noteRefusal keeps err for the seeds that it may be from. A port scan or another program is no refusal.
func (g *Gossip) noteRefusal(isFrom func(addr string) bool, err error) {
	if !isStranger(err) || errors.Is(err, errOtherProtocol) {
		return
	}
	seeds := g.Seeds()
	g.seedsMu.Lock()
	defer g.seedsMu.Unlock()
	for _, s := range seeds {
		if s.Tried && !s.Self && isFrom(s.Addr) {
			s.note(err)
			g.refusals[s.Addr] = refusal{s, time.Now()}
		}
	}
	g.forgetRefusals()
}

// callerError says why a stream from a host was refused.
type callerError struct {
	host string
	why  error
}

func (e *callerError) Error() string {
	return fmt.Sprintf("refused a stranger: %v from=%s", e.why, e.host)
}

func (e *callerError) Unwrap() error { return e.why }

// noteCaller takes a warning of the transport.
func (g *Gossip) noteCaller(warning error) {
	if caller := new(callerError); errors.As(warning, &caller) {
		g.noteRefusal(func(addr string) bool { return strings.HasPrefix(addr, net.JoinHostPort(caller.host, "")) }, caller.why)
	}
}
