package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/roster"
)

// Member is what a node knows about a member.
type Member struct {
	Name   string `json:"name"`
	Gossip string `json:"gossip"`
	Peer   string `json:"peer"`
	State  string `json:"state"` // "joining", "alive", "leaving" or "dead"
	Self   bool   `json:"self"`
	Zone   string `json:"zone,omitempty"` // see Config.Zone
}

// Members lists all members by name, including this node but no clients. A failed member is listed as dead for a
// minute.
func (n *Node) Members() []Member {
	parts := node.Of(n)
	self, others, lost := parts.Members.Records()
	var list []Member
	add := func(rec *roster.Record, state string) {
		list = append(list, Member{Name: rec.Name, Gossip: rec.Gossip, Peer: rec.Peer, State: state, Self: rec.ID == parts.ID, Zone: rec.Zone})
	}
	for _, rec := range others {
		add(&rec, stateNames[rec.State])
	}
	if !parts.Config.Client {
		add(&self, stateNames[self.State])
	}
	for _, rec := range lost {
		add(&rec, "dead")
	}
	slices.SortFunc(list, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Peer, b.Peer))
	})
	return list
}

var stateNames = [...]string{roster.Joining: "joining", roster.Active: "alive", roster.Leaving: "leaving", roster.Left: "leaving"}

// EventKind says what an Event is.
type EventKind uint8

const (
	// MemberJoined means that a member has begun to serve, or has come back.
	MemberJoined EventKind = iota + 1
	// MemberLeft means that a member has left gracefully.
	MemberLeft
	// MemberFailed means that a member no longer answers.
	MemberFailed
)

func (k EventKind) String() string {
	switch k {
	case MemberJoined:
		return "joined"
	case MemberLeft:
		return "left"
	case MemberFailed:
		return "failed"
	}
	return "unknown"
}

// Event is something that happened to another member.
type Event struct {
	Kind EventKind
	Name string // the member's name
	Peer string // the address at which the member takes requests from other nodes
	Time time.Time
	Why  string // for MemberFailed, how the failure was detected

	_ struct{} // literals must name their fields, so that fields can be added
}

// Events returns a channel of all later events, and a function that closes it. Closing the node closes it too. A
// listener that is over 256 events behind misses the oldest.
func (n *Node) Events() (<-chan Event, func()) {
	return node.Events(node.Of(n), eventOf)
}

func eventOf(e node.Event) Event {
	return Event{Kind: EventKind(e.Kind), Name: e.Name, Peer: e.Peer, Time: e.Time, Why: e.Why}
}
