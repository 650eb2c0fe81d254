package pubsub

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/messaging"
	"github.com/peercache/peercache/internal/wire"
)

// onGreeting takes a knock, or the opening of a link.
func (b *Bus) onGreeting(from messaging.Remote, f *frame) {
	p := b.peer(from)
	if p.state == left {
		return
	}
	if p.state == absent {
		p.since = b.now()
	}
	p.state, p.name, p.client = present, f.name, f.name == ""
	if !p.listed || p.conn == nil || p.conn.Err() != nil {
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
	l.older = !codec.HasWideMessages.In(c.PeerVersion())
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
		node := messaging.Remote{ID: d.number(), Name: d.text(MaxName)}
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
	l.peer.state, l.parted = left, true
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
