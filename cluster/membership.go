package cluster

import (
	"time"

	"github.com/peercache/peercache/internal/node"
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

// Members lists all members by name, this node included. A member that was lost is listed as
// dead for a minute, unless it is back. Clients are not listed.
func (n *Node) Members() []Member {
	var list []Member
	for _, m := range node.Of(n).Members() {
		list = append(list, Member(m))
	}
	return list
}

// Ring returns how many slots each member owns by the table. The keys are the members' names.
func (n *Node) Ring() map[string]int {
	return node.Of(n).Ring()
}

// Holders returns the names of the members that hold a slot by the table: its owner, and then
// its backups, which may include an extra one (see Stats.SlotsExtra). Slots are numbered from 0, see Stats.Slots.
func (n *Node) Holders(slot int) []string {
	return node.Of(n).Holders(slot)
}

// EventKind says what an Event is.
type EventKind uint8

const (
	// MemberJoined: a member serves, or is back.
	MemberJoined EventKind = iota + 1
	// MemberLeft: a member has left in order.
	MemberLeft
	// MemberFailed: a member does not answer any longer.
	MemberFailed
	// HandedOver: new owners and their backups have all slots that this node has lost.
	HandedOver
)

func (k EventKind) String() string {
	switch k {
	case MemberJoined:
		return "joined"
	case MemberLeft:
		return "left"
	case MemberFailed:
		return "failed"
	case HandedOver:
		return "handed over"
	}
	return "unknown"
}

// Event is something that happened to another member, or to this node's slots.
type Event struct {
	Kind  EventKind
	Name  string // of the member; empty with HandedOver
	Peer  string // its address for other nodes
	Slots int    // with HandedOver: how many
	Time  time.Time
	Why   string // with MemberFailed: how this was noticed

	_ struct{} // literals must name their fields, so that fields can be added
}

// Events returns a channel with all events from now on, and a function that closes it. It is
// also closed with the node. A listener that is more than 256 events behind misses the
// oldest.
func (n *Node) Events() (<-chan Event, func()) {
	return node.Events(node.Of(n), eventOf)
}

var eventKinds = [...]EventKind{
	node.MemberJoined: MemberJoined,
	node.MemberLeft:   MemberLeft,
	node.MemberFailed: MemberFailed,
	node.HandedOver:   HandedOver,
}

func eventOf(e node.Event) Event {
	return Event{Kind: eventKinds[e.Kind], Name: e.Name, Peer: e.Peer, Slots: e.Slots, Time: e.Time, Why: e.Why}
}
