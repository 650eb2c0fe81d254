package rules

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// OnResume handles the peer's Resume, and queues the messages that the peer lacks. wants tests the subscriptions that the
// peer has just sent, and wanted those that Send has used until now. It returns false if the link has resumed already.
func (p *Peer[T]) OnResume(f *Frame, wants, wanted func(Channel) bool, now time.Duration) bool {
	if p.resumed {
		return false
	}
	p.confirm(f.Position)
	p.Expire(now)
	p.node.Expire(now)

	// since is the time from which the backlog may lack messages that the peer's subscribers expect.
	since := f.Detail.Since
	switch p.state {
	case unused:
		since = f.Detail.Promised
	case givenUp:
		since = min(since, p.givenUpAt)
	}
	// The peer may lack any message after its confirmed position. It lacks an earlier one only if that was skipped for a
	// subscription that this node had not confirmed.
	mayLack := func(s stamp) bool {
		return s.At >= since && (s.Position > p.confirmed || s.At >= f.Detail.Since)
	}

	for channel, last := range p.node.forgotten {
		if mayLack(*last) && wants(channel) && !(p.Keeps() && wanted(channel)) {
			p.loss.add(channel, last.Position)
		}
	}
	if last := p.node.unnamed; last.Position > 0 && mayLack(last) {
		p.loss = loss{position: max(p.loss.position, last.Position), channels: Channels{All: true}}
	}
	var lacking []Message
	for m := range p.node.historySince(since) {
		followed := p.Keeps() && wanted(m.Channel) // the channel was already being sent, so do not resend old messages after newer ones
		received := m.Position <= p.confirmed && (p.given.has(m.Position) || followed)
		if mayLack(m.stamp) && !received && wants(m.Channel) {
			p.give(m.Position)
			lacking = append(lacking, m)
		}
	}
	moved := p.merge(lacking)
	if p.loss.position > 0 && (moved || p.loss.position <= p.confirmed) {
		p.loss.position = p.node.nextPosition()
	}

	p.state, p.resumed = keeping, true
	p.resend(now)
	return true
}

// merge adds messages that the peer lacks to the backlog, and sorts it into the order of publishing. It reports whether
// some messages needed new positions for that.
func (p *Peer[T]) merge(all []Message) (moved bool) {
	for p.kept.Len() > 0 {
		all = append(all, p.kept.take())
	}
	slices.SortStableFunc(all, func(a, b Message) int { return cmp.Compare(a.firstPosition(), b.firstPosition()) })
	last := p.confirmed
	for _, m := range slices.CompactFunc(all, func(a, b Message) bool { return a.firstPosition() == b.firstPosition() }) {
		if m.Position <= last {
			m, moved = p.node.move(m), true
		}
		p.kept.add(m)
		last = m.Position
	}
	return moved
}

// resend queues the backlog. A loss is reported in the place of the last lost message, so that no older message
// follows the gap.
func (p *Peer[T]) resend(now time.Duration) {
	var none T
	i := 0
	sendBelow := func(position uint64) {
		for ; i < p.kept.Len() && p.kept.At(i).Position < position; i++ {
			p.Queue(p.kept.At(i).frame(now), none)
		}
	}
	if p.loss.position > 0 {
		sendBelow(p.loss.position)
		p.queueLoss(now)
	}
	sendBelow(p.node.position + 1)
	p.node.Resent += uint64(p.kept.Len())
	p.StopWaiting(p.node.position)
}

func (p *Peer[T]) queueLoss(now time.Duration) {
	var none T
	channels := Channels{All: p.loss.channels.All, names: maps.Clone(p.loss.channels.names)}
	p.Queue(Frame{Type: Lost, Clock: now, Position: p.loss.position, Detail: &Detail{Channels: channels}}, none)
}

// Owes reports whether the peer has yet to confirm a loss, or a message whose publisher has stopped waiting.
func (p *Peer[T]) Owes() bool { return p.loss.position > 0 || p.holdsLate() }

// Inquire asks the peer whether it holds messages for this node, and which members it has lost since awaySince.
// The time before this node's first subscription is left out.
func (p *Peer[T]) Inquire(awaySince, now time.Duration) {
	var none T
	p.Queue(Frame{Type: Inquiry, Clock: now, Detail: &Detail{Since: p.TheirTime(max(awaySince, p.node.promised))}}, none)
}
