package pubsub

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/hook"
	"github.com/peercache/peercache/internal/wire"
)

// A bus knocks at every member until it has a link, or hears that the member has no bus. Of two buses, the one with
// the lower ID opens the link. Each then sends all its interest, and names its other peers.
//
// A new bus is responsible for being found. Its calls wait for the nodes that it knew at its start, and for
// the peers that those name. So the others need not know yet that it exists.

const (
	knockEvery = 100 * time.Millisecond
	// leftFor is how long a node that said goodbye is remembered, in case an old table lists it again.
	leftFor = time.Minute
)

// state is what is known of a peer's bus. It only grows.
type state uint8

const (
	unknown state = iota
	absent
	present
	left
)

// peer is another node.
type peer struct {
	id      uint64
	name    string
	client  bool
	state   state
	listed  bool // it is in this node's table
	awaited bool // the start of this bus waits for it
	since   time.Duration
	warned  bool // the subscribers know that it has no link

	link    *link
	cut     string        // why the link has to end
	ended   uint64        // the number of the last link
	conn    *wire.Conn    // to knock on
	knockAt time.Duration // when the next knock is due
}

func (p *peer) String() string {
	if p.name == "" {
		return "a node"
	}
	return p.name
}

// idle reports whether the peer neither publishes nor subscribes.
func (p *peer) idle() bool { return p.state == absent || p.state == left }

// resolved reports whether this node knows what the peer wants.
func (p *peer) resolved() bool { return p.idle() || p.link != nil && p.link.heard }

func (b *Bus) peer(node hook.Remote) *peer {
	p := b.peers[node.ID]
	if p == nil {
		p = &peer{id: node.ID, name: node.Name, client: node.Client, conn: node.Conn, since: b.now()}
		b.peers[node.ID] = p
	}
	return p
}

// review compares the peers with the table, and knocks. It returns false if it has to run again soon.
func (b *Bus) review() (calm bool) {
	listed := make(map[uint64]bool)
	for _, node := range b.host.Members() {
		p := b.peer(node)
		p.name, p.listed, listed[p.id] = node.Name, true, true
		if node.Conn != nil && node.Conn != p.conn {
			p.conn, p.knockAt = node.Conn, 0
		}
	}
	calm = true
	for _, p := range b.peers {
		if p.cut != "" {
			b.unlink(p.link, p.cut)
		}
		if p.listed && !listed[p.id] {
			if p.listed, p.awaited = false, false; p.link == nil && !p.idle() {
				b.gapForAll(p, "is no member any more") // it may have published since the last gap
			}
		}
		calm = b.reviewPeer(p) && calm
	}
	b.progress()
	return calm
}

func (b *Bus) reviewPeer(p *peer) (calm bool) {
	now, timeout := b.now(), b.host.RequestTimeout
	if p.resolved() || !p.listed && now >= timeout*3/4 {
		p.awaited = false
	}
	connected := p.conn != nil && p.conn.Err() == nil
	switch {
	case p.link != nil:
		return !p.awaited
	case p.idle():
		if !p.listed && (p.state == absent || now >= p.since+leftFor) {
			delete(b.peers, p.id)
		}
		return true
	case !p.listed && !p.awaited && !connected:
		delete(b.peers, p.id)
		return true
	}
	if p.listed && !p.warned && now >= p.since+timeout+patience {
		p.warned = true
		b.gapForAll(p, "does not answer")
	}
	if connected && now >= p.knockAt {
		p.knockAt = now + knockEvery
		b.knock(p, p.conn)
	}
	return false
}

func (b *Bus) knock(p *peer, c *wire.Conn) {
	_ = b.write(c, &frame{typ: typeKnock, link: p.ended, name: b.ownName()}) // review repeats it
}

func (b *Bus) ownName() string {
	if b.host.Self.Client {
		return ""
	}
	return b.host.Self.Name
}

// onGreeting takes a knock, or the opening of a link.
func (b *Bus) onGreeting(from hook.Remote, f *frame) {
	p := b.peer(from)
	if p.state == left {
		return
	}
	p.state, p.name, p.client = present, f.name, f.name == ""
	if p.conn == nil || p.conn.Err() != nil {
		p.conn = from.Conn
	}
	isNew := f.typ == typeOpen && f.link > p.ended && (p.link == nil || f.link > p.link.number)
	if p.link != nil && (isNew || f.typ == typeKnock && f.link >= p.link.number) {
		b.unlink(p.link, "has ended its link")
	}
	switch {
	case isNew:
		b.link(p, from.Conn, f.link)
	case p.link != nil || f.typ == typeOpen:
	case b.host.Self.ID < p.id:
		b.opened++
		if b.write(from.Conn, &frame{typ: typeOpen, link: b.opened, name: b.ownName()}) == nil {
			b.link(p, from.Conn, b.opened)
		}
	default:
		b.knock(p, from.Conn)
	}
	signal(b.changed)
}

// link begins a link, and sends all that the peer must know.
func (b *Bus) link(p *peer, c *wire.Conn, number uint64) {
	var others []byte
	for _, l := range b.links {
		if !p.client || !l.peer.client {
			others = binary.AppendUvarint(others, l.peer.id)
			others = appendString(others, l.peer.name)
		}
	}
	l := &link{peer: p, conn: c, number: number, over: make(chan struct{}), offset: math.MaxInt64 / 2}
	p.link, b.links = l, append(b.links, l)
	b.sendInterest(l)
	b.enqueue(l, entry{typ: typeSynced, at: b.now(), body: string(others), version: b.version})
	if b.ended {
		b.enqueue(l, entry{typ: typeBye, at: b.now()})
	}
	b.host.Go(func(context.Context) { // ends with the link
		select {
		case <-l.over:
		case <-c.Done():
			b.mu.Lock()
			defer b.unlock()
			b.unlink(l, "has lost its connection to this node")
		}
	})
}

// onSynced completes what is known of a peer. It returns false if the frame is malformed.
func (b *Bus) onSynced(l *link, f *frame) bool {
	d := decoder{rest: f.body}
	for d.more() && !isClosed(b.started) {
		node := hook.Remote{ID: d.number(), Name: d.text(MaxName)}
		if node.Client = node.Name == ""; !d.failed && node.ID != b.host.Self.ID {
			b.peer(node).awaited = true
		}
	}
	l.heard = true
	result := ""
	if b.stats.Published > 0 {
		result = "published"
	}
	b.acknowledge(l, f.seq, result)
	signal(b.changed)
	return !d.failed
}

// part ends a link after a goodbye.
func (b *Bus) part(l *link) {
	l.peer.state = left
	b.unlink(l, "")
}

// unlink ends a link. Both ends report a gap, since neither knows what was lost. Clients publish through members,
// so the link to a client carries nothing for this node's subscribers.
func (b *Bus) unlink(l *link, why string) {
	p := l.peer
	if p.link != l {
		return
	}
	p.link, p.cut, p.ended, p.since, p.warned, p.knockAt = nil, "", l.number, b.now(), true, 0
	b.links = slices.DeleteFunc(b.links, func(o *link) bool { return o == l })
	close(l.over)
	for l.queue.len > 0 {
		if e := l.queue.pop(); e.call != nil {
			e.call.finish()
		}
	}
	l.sent = 0
	if p.state != left && !p.client && len(b.subscriptions) > 0 {
		b.host.Log.Warn("pubsub: subscribers may miss messages, because a member "+why, "member", p.name)
		for s := range b.subscriptions {
			s.promised = s.promised || s.reached
		}
		b.gapForAll(p, why)
	}
	signal(b.changed)
}

// gapForAll tells the subscribers that they may have missed messages of a member.
func (b *Bus) gapForAll(p *peer, why string) {
	if p.client {
		return
	}
	err := gapError(p, why)
	for s := range b.subscriptions {
		if s.promised {
			b.gap(s, err)
		}
	}
}

func gapError(p *peer, why string) error { return fmt.Errorf("%w: %v %s", ErrGap, p, why) }

func (b *Bus) gap(s *Subscription, err error) {
	if s.buffer.gap(err) {
		b.stats.Gaps++
	}
}
