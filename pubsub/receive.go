package pubsub

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/messaging"
)

// transit is more than the fastest frame of a link takes.
const transit = 50 * time.Millisecond

// Receive takes a frame of another node. It does not wait.
func (s service) Receive(from messaging.Remote, body []byte) {
	b := s.Bus
	f, ok := parseFrame(body)
	b.mu.Lock()
	defer b.unlock()
	p := b.peers[from.ID]
	switch {
	case b.version == 0: // start knocks soon, and the peer repeats its own knock
	case len(body) == 0:
		if p != nil {
			p.state = max(p.state, absent)
			signal(b.changed)
		}
	case ok && (f.typ == typeKnock || f.typ == typeOpen):
		b.onGreeting(from, &f)
	case p == nil || p.link == nil || p.link.conn != from.Conn || ok && p.link.number != f.link: // of a link that has ended
	case !ok || !b.onFrame(p.link, &f):
		b.cut(p.link, "has sent a malformed frame")
		b.unlink(p.link, p.cut)
	}
}

// onFrame handles a frame of a link. It returns false if the frame is malformed.
func (b *Bus) onFrame(l *link, f *frame) bool {
	now := b.now()
	sentAt := l.sentAt(f, now)
	overdue := now-sentAt >= patience-transit // its sender may have stopped waiting
	l.completeBody(f)
	switch f.typ {
	case typePart:
		return b.onPart(l, f)
	case typeAck:
		return b.onAck(l, f)
	case typeInterest:
		return b.onInterest(l, f)
	case typeSynced:
		return b.onSynced(l, f)
	case typeMessage, typeLate:
		b.onMessage(l, f, arrival{from: l.peer, at: now, sentAt: sentAt, unawaited: overdue || f.typ == typeLate})
		return true
	case typeBye:
		b.acknowledge(l, f.seq, "")
		b.part(l)
		return true
	case typePublish:
		return b.onPublish(l, f, overdue)
	case typeCount:
		return b.onCount(l, f)
	}
	return false
}

// onMessage delivers a message. If a subscriber has to catch up, the acknowledgement waits for it.
func (b *Bus) onMessage(l *link, f *frame, a arrival) {
	b.stats.Received++
	m := Message{Channel: f.name, Payload: f.body, Sharded: f.sharded}
	var room [8]byte
	result, seq := string(appendNumber(room[:0], b.deliver(m, a))), f.seq
	crowd := b.crowd(m)
	if crowd == nil {
		b.acknowledge(l, seq, result)
		return
	}
	b.host.Go(func(context.Context) { // ends after catchUpFor; the peer's window limits how many there are
		<-crowd
		b.mu.Lock()
		defer b.unlock()
		b.acknowledge(l, seq, result)
	})
}
