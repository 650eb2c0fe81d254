//go:build long

package rules

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/peercache/peercache/pubsub/internal/fifo"
)

// The world of the search has a publisher's node P, a subscriber's node S, and a connection. Around each
// Peer it does what package pubsub does. A channel is a letter, and an interest is a string of them.

const (
	nodeP = iota
	nodeS
)

// tag is the number of a message from 1, or one of these.
type tag int

const (
	noTag    tag = 0
	confirms tag = -1 // the frame tells P of the subscription that waits
)

type side struct {
	node       *Node
	peer       *Peer[tag]
	connection int    // on which the link is
	wants      string // the other side's interest on this link
	route      string // the interest that Send follows
	leaving    bool
	gone       bool // the link has ended with a goodbye
	outbox     []Frame
}

// fate is what has happened to a message.
type fate struct {
	channel   byte
	position  uint64 // under which it was published
	leftOut   bool   // P did not know then that S wants it
	overtaken bool   // it came after a later one, and no doubt has followed yet
	at        time.Duration
	due       bool // it was published after Subscribe had returned
	returned  bool // its call has
	delivered bool
	reported  bool // as lost
	unordered bool // it came after its call had returned, and no doubt has followed yet
}

type world struct {
	sides [2]side
	facts
	fates []fate // in order. A payload is an index of this.
	wrong string
	step  *step
}

type facts struct {
	budget
	now        time.Duration
	connection int
	interest   string        // of S
	promised   string        // the part of it for which Subscribe has returned
	deadline   time.Duration // at which the subscription that waits stops waiting
	position   uint64        // the highest under which a message or a loss that S has got was published
}

// clock returns a side's time. The two clocks differ.
func (w *world) clock(x int) time.Duration { return w.now + time.Duration(300+400*x) }

func (w *world) pump(x int) {
	s := &w.sides[x]
	for f := s.peer.Next(); f != nil; f = s.peer.Next() {
		w.send(x, *f)
	}
}

func (w *world) send(x int, f Frame) {
	if s := &w.sides[x]; f.Type <= Open || s.connection == w.connection {
		s.outbox = append(s.outbox, f)
	}
}

func (w *world) end(x int) {
	for _, t := range w.sides[x].peer.End(w.clock(x)) {
		if t > 0 {
			w.fates[t-1].returned = true
		}
	}
	if x == nodeS && !w.sides[x].gone {
		for i := range w.fates {
			w.fates[i].unordered, w.fates[i].overtaken = false, false
		}
	}
}

// receive lets a side take the next frame.
func (w *world) receive(x int) {
	s, other := &w.sides[x], &w.sides[1-x]
	f := other.outbox[0]
	other.outbox = other.outbox[1:]
	switch {
	case s.gone:
	case f.Type <= Open:
		w.greet(x, &f)
	case f.Link == s.peer.Link() && s.connection == w.connection:
		s.peer.Accept(&f, w.clock(x))
		w.handle(x, &f)
	}
	w.pump(x)
}

func (w *world) greet(x int, f *Frame) {
	s, now := &w.sides[x], w.clock(x)
	if s.peer.Outdates(f) {
		w.end(x)
	}
	reply, begun := s.peer.Greet(f, now)
	if reply.Type != 0 {
		w.send(x, reply)
	}
	if !begun {
		return
	}
	s.connection, s.wants = w.connection, ""
	if x == nodeP {
		s.peer.Sync("", noTag, now)
		return
	}
	if w.interest != "" {
		s.peer.Queue(Frame{Type: Interest, Clock: now, Body: w.interest}, noTag)
	}
	if w.interest == w.promised {
		s.peer.Sync("", noTag, now)
	} else {
		s.peer.Sync("", confirms, now)
	}
}

// waitFor is how long Subscribe waits. Only that wait lets so much time pass.
const waitFor = 10

func (w *world) beginSubscription() {
	s, now := &w.sides[nodeS], w.clock(nodeS)
	w.interest, w.subscribe, w.deadline = w.interest+w.subscribe, "", w.now+waitFor
	s.node.Subscribing(now + waitFor)
	if s.peer.Link() == 0 {
		s.peer.Unconfirmed(now + waitFor)
		return
	}
	s.peer.Subscribe(w.interest, now+waitFor, now)
	w.pump(nodeS)
}

func (w *world) handle(x int, f *Frame) {
	s, other, now := &w.sides[x], &w.sides[1-x], w.clock(x)
	if f.Type == Ack {
		w.onAck(x, f)
		return
	}
	if f.Type == TimedInterest {
		wants := func(c Channel) bool { return has(s.wants)(c) }
		if !s.peer.OnInterest(f, wants, func() { s.wants, s.route = f.Body, f.Body }, now) {
			return
		}
	}
	w.send(x, s.peer.Acknowledge(f.Seq, "", now))
	switch f.Type {
	case Interest:
		s.wants = f.Body
	case Resume:
		if !s.peer.OnResume(f, has(s.wants), has(s.route), now) {
			w.wrong = malformed
		}
		s.route = s.wants
		if s.leaving {
			s.peer.QueueLeaveNotice(noTag, now)
		}
	case Numbered:
		w.deliver(int(f.Body[0] - '0'))
	case Lost:
		w.onLost(f)
	case Unordered:
		for i, m := range w.fates {
			if m.in(f.Detail.Channels) && f.Detail.Since <= m.at {
				w.fates[i].unordered = false
				w.fates[i].overtaken = m.overtaken && f.Position == 0
			}
		}
	case LeaveNotice:
		if s.peer.Overdue(now) {
			w.onLost(&Frame{Position: other.node.position, Detail: &Detail{Channels: Channels{All: true}}})
		}
		s.gone = true
		w.end(x)
	}
}

func has(interest string) func(Channel) bool {
	return func(c Channel) bool { return strings.Contains(interest, c.Name) }
}

func (m fate) in(set Channels) bool {
	_, has := set.names[Channel{Name: string(m.channel)}]
	return has || set.All
}

func (w *world) onAck(x int, f *Frame) {
	e, ok := w.sides[x].peer.OnAck(f, w.clock(x))
	switch {
	case !ok:
		w.wrong = malformed
	case e.Type == LeaveNotice:
		w.sides[x].gone = true
		w.end(x)
	case (e.Tag == confirms || e.Type == TimedInterest) && w.interest != w.promised:
		w.promise()
	case e.Tag > 0:
		w.fates[e.Tag-1].returned = true
	}
}

// promise lets Subscribe return.
func (w *world) promise() {
	w.now++
	w.promised = w.interest
	w.sides[nodeS].node.Subscribing(w.clock(nodeS))
}

func (w *world) publish(channel byte) {
	w.now++
	p := &w.sides[nodeP]
	m := p.node.Publish(Channel{Name: string(channel)}, strconv.Itoa(len(w.fates)), w.clock(nodeP))
	wanted := has(p.route)(m.Channel)
	awaited := wanted && p.peer.Send(m, tag(len(w.fates)+1))
	w.fates = append(w.fates, fate{
		channel: channel, position: m.Position, at: w.clock(nodeS),
		due: has(w.promised)(m.Channel), leftOut: !wanted, returned: !awaited,
	})
	w.pump(nodeP)
}

// deliver lets a message come after a later one only if it was left out, and that one is of another channel.
func (w *world) deliver(i int) {
	m := &w.fates[i]
	m.overtaken = m.position < w.position
	inItsChannel := func(later fate) bool { return later.delivered && later.channel == m.channel }
	switch {
	case m.delivered:
		w.wrong = twice
	case m.overtaken && !m.leftOut || slices.ContainsFunc(w.fates[i+1:], inItsChannel):
		w.wrong = outOfOrder
	}
	m.delivered, m.unordered, w.position = true, m.returned, max(w.position, m.position)
}

func (w *world) onLost(f *Frame) {
	if !w.mayLose {
		w.wrong = needlessLoss
	}
	for i, m := range w.fates {
		if m.position <= f.Position && m.in(f.Detail.Channels) && !m.delivered {
			w.fates[i].reported, w.position = true, max(w.position, m.position)
		}
	}
}

func cloneQueue[T any](q fifo.Queue[T]) (c fifo.Queue[T]) {
	for i := range q.Len() {
		c.Push(*q.At(i))
	}
	return c
}

func (w *world) clone() *world {
	c := *w
	c.fates = slices.Clone(w.fates)
	for x := range c.sides {
		s := &c.sides[x]
		node, peer := *s.node, *s.peer
		node.history.Queue, node.forgotten = cloneQueue(node.history.Queue), make(map[Channel]*stamp)
		for channel, last := range s.node.forgotten {
			copied := *last
			node.forgotten[channel] = &copied
		}
		peer.node, peer.queue, peer.kept.Queue = &node, cloneQueue(peer.queue), cloneQueue(peer.kept.Queue)
		peer.loss.channels.names, peer.lateChannels.names = maps.Clone(peer.loss.channels.names), maps.Clone(peer.lateChannels.names)
		peer.given.words = slices.Clone(peer.given.words)
		s.node, s.peer, s.outbox = &node, &peer, slices.Clone(s.outbox)
	}
	return &c
}

// key is the state of a world, as text.
type key []byte

func add[N ~int | ~int64 | ~uint64 | ~uint8](k *key, numbers ...N) {
	for _, n := range numbers {
		*k = append(strconv.AppendInt(*k, int64(n), 36), ' ')
	}
}

func (k *key) flags(flags ...bool) {
	for _, f := range flags {
		*k = strconv.AppendBool(*k, f)
	}
}

func (k *key) text(texts ...string) {
	for _, s := range texts {
		*k = append(append(*k, s...), ';')
	}
}

func (k *key) channels(c Channels) { k.flags(fate{channel: 'x'}.in(c), fate{channel: 'y'}.in(c)) }

func (k *key) frame(f *Frame) {
	add(k, uint64(f.Type), f.Link, f.Seq, f.Position, uint64(f.Clock))
	k.text(f.Body)
	if d := f.Detail; d != nil {
		add(k, d.Since, d.Promised)
		k.channels(d.Channels)
	}
}

func (w *world) key() string {
	k := key(fmt.Sprint(w.facts))
	for _, m := range w.fates {
		add(&k, time.Duration(m.channel), m.at, time.Duration(m.position))
		k.flags(m.due, m.returned, m.delivered, m.reported, m.unordered, m.leftOut, m.overtaken)
	}
	for _, s := range w.sides {
		n, p := s.node, s.peer
		k.text(s.wants, s.route)
		k.flags(s.peer.parting, s.leaving, s.gone, s.connection == w.connection, p.resumed)
		add(&k, len(s.outbox), n.history.Len(), p.queue.Len(), p.sent, p.kept.Len(), int(p.state))
		add(&k, n.opened, p.number, p.ended, p.firstSeq, p.received, p.confirmed, p.loss.position, p.lateUpTo, p.reportAt, p.lastMoved, n.position)
		add(&k, p.given.words...)
		add(&k, n.promised, p.theirClock-p.ownClock, p.unconfirmed, p.endedAt, p.givenUpAt, p.lateSince)
		k.channels(p.loss.channels)
		k.channels(p.lateChannels)
		for i := range s.outbox {
			k.frame(&s.outbox[i])
		}
		for i := range p.queue.Len() {
			k.frame(&p.queue.At(i).Frame)
			add(&k, time.Duration(p.queue.At(i).Tag), p.queue.At(i).since)
		}
		for i := range p.kept.Len() {
			add(&k, p.kept.At(i).Position, p.kept.At(i).movedFrom)
		}
	}
	return string(k)
}
