package rules

import (
	"cmp"
	"iter"
	"sort"
	"strings"
	"time"

	"github.com/peercache/peercache/pubsub/internal/fifo"
)

// Limits bound what a node sends and keeps.
type Limits struct {
	PeerTimeout time.Duration // how long a publisher waits for a peer
	KeepFor     time.Duration // how long a message is kept
	Window      int           // bytes in flight on a link, and the length of a Part
	Backlog     int           // bytes that are kept for one peer
	History     int           // bytes of recent messages that are kept for subscriptions that arrive late
}

// Message is a message that this node has published.
type Message struct {
	stamp
	Channel Channel
	Payload string

	movedFrom uint64 // the original position, if the message was renumbered to be resent; otherwise 0
}

// firstPosition returns the position under which the message was published.
func (m *Message) firstPosition() uint64 { return cmp.Or(m.movedFrom, m.Position) }

// stamp has a message's position (its sequence number on this node, from 1) and the time at which it was published.
type stamp struct {
	Position uint64
	At       time.Duration
}

// messages is a queue of messages, sorted by position, that keeps count of their bytes.
type messages struct {
	fifo.Queue[Message]
	bytes int
}

func (m *Message) size() int { return overhead + len(m.Channel.Name) + len(m.Payload) }

func (q *messages) add(m Message) {
	q.Push(m)
	q.bytes += m.size()
}

func (q *messages) take() Message {
	m := q.Pop()
	q.bytes -= m.size()
	return m
}

// Node is what the links of one node share. One lock must guard it and all its peers.
type Node struct {
	Limits
	Resent  uint64 // messages that were sent when a link resumed, or for a late subscription
	Dropped uint64 // unconfirmed messages that were dropped because a backlog exceeded a limit or this node ended

	opened   uint64        // the number of the last link that this node has opened
	promised time.Duration // when this node's first subscription began to expect messages, or never
	position uint64        // the last sequence number that this node has assigned

	history   messages
	forgotten map[Channel]*stamp // for each channel, the last message that was evicted from the history
	unnamed   stamp              // the last message evicted when forgotten overflowed; any channel may have lost older ones
}

// NewNode returns a node that has neither published nor subscribed.
func NewNode(limits Limits) *Node {
	return &Node{Limits: limits, promised: never, forgotten: make(map[Channel]*stamp)}
}

// Publish gives a message its position. Pass the result to Send for each peer that wants it.
func (n *Node) Publish(channel Channel, payload string, now time.Duration) Message {
	m := Message{stamp: stamp{Position: n.nextPosition(), At: now}, Channel: channel, Payload: payload}
	n.history.add(m)
	n.Expire(now)
	return m
}

func (n *Node) nextPosition() uint64 {
	n.position++
	return n.position
}

// move returns the message with a new position, so that it can be sent to a peer that is already past the old one.
func (n *Node) move(m Message) Message {
	m.movedFrom, m.Position = m.firstPosition(), n.nextPosition()
	return m
}

func (n *Node) historySince(since time.Duration) iter.Seq[Message] {
	return func(yield func(Message) bool) {
		i := sort.Search(n.history.Len(), func(i int) bool { return n.history.At(i).At >= since })
		for i < n.history.Len() && yield(*n.history.At(i)) {
			i++
		}
	}
}

func (n *Node) hasUnnamedSince(since time.Duration) bool {
	return n.unnamed.Position > 0 && n.unnamed.At >= since
}

// HistoryBytes returns the size of the history.
func (n *Node) HistoryBytes() int { return n.history.bytes }

// Expire keeps the history within its limits.
func (n *Node) Expire(now time.Duration) {
	for n.history.Len() > 0 && (n.history.bytes > n.History || now-n.history.At(0).At > n.KeepFor) {
		n.forgetOldest()
	}
}

func (n *Node) forgetOldest() {
	m := n.history.take()
	if last := n.forgotten[m.Channel]; last != nil {
		*last = m.stamp
		return
	}
	if len(n.forgotten) == MaxChannels {
		clear(n.forgotten)
		n.unnamed = m.stamp
		return
	}
	last := m.stamp
	m.Channel.Name = strings.Clone(m.Channel.Name) // do not keep alive a longer string that the name may be a slice of
	n.forgotten[m.Channel] = &last
}
