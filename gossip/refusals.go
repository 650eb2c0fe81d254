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

// refusalKept is how long a refusal by another cluster's node is remembered. It exceeds the longest delay with which
// Kubernetes restarts a crashing container.
const refusalKept = 6 * time.Minute

// refusal records the last time that the node at a seed's address turned out to have another secret or cluster.
type refusal struct {
	Seed
	at time.Time
}

// sightings are the first and the last time that a process has refused this node at a seed's address.
type sightings struct{ first, last time.Time }

// timeRefusal sets s.Refuser and s.RefusedFor if the latest attempt at a seed was refused. before is the previous outcome
// for that address. The caller holds seedsMu.
func (g *Gossip) timeRefusal(s *Seed, before Seed) {
	var stranger *strangerError
	if !errors.As(s.Err, &stranger) {
		return
	}
	s.Refuser = hashID(cmp.Or(stranger.node, s.Addr)) // a program that is no node has no name, so its address identifies it
	first := cmp.Or(g.refusers[s.Refuser].first, s.At)
	g.refusers[s.Refuser] = sightings{first, s.At}
	s.RefusedFor = max(s.At.Sub(first), before.RefusedFor) // never shrinks, even if a load balancer leads to another process
}

// forgetRefusers drops the processes that have not refused this node for refusalKept. It runs after each round of attempts
// at the seeds, which adds at most one process per address, so the map stays bounded.
func (g *Gossip) forgetRefusers() {
	g.seedsMu.Lock()
	defer g.seedsMu.Unlock()
	maps.DeleteFunc(g.refusers, func(_ uint64, s sightings) bool { return time.Since(s.last) >= refusalKept })
}

// Refusals returns the addresses of Config.Join at which a node with another secret or of another cluster has run in
// the last 6 minutes, and which have had no member since. Such a node often exits at once, so Seeds seldom shows it.
//
// An incoming connection does not reveal its node's listening port. So its refusal counts for each seed on that host that
// has no member.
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

// forgetRefusals drops the refusals that are older than refusalKept, or whose address now has a member. The caller holds
// seedsMu.
func (g *Gossip) forgetRefusals() {
	maps.DeleteFunc(g.refusals, func(addr string, r refusal) bool {
		return time.Since(r.at) >= refusalKept || g.members.hasAt(addr)
	})
}

// noteRefusal records err as a refusal for each seed whose address isFrom accepts. It ignores errors that do not come from
// a node with another secret or cluster, such as those of a port scan.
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

// noteCaller records a refusal if a warning of the transport is about a refused incoming connection.
func (g *Gossip) noteCaller(warning error) {
	if caller := new(callerError); errors.As(warning, &caller) {
		g.noteRefusal(func(addr string) bool { return strings.HasPrefix(addr, net.JoinHostPort(caller.host, "")) }, caller.why)
	}
}
