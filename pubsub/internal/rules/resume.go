package rules

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// OnResume takes the peer's Resume, and queues the messages that the peer lacks. wants is the interest that the peer has
// just sent, and wanted the one that Send has followed until now. It returns false if the link has resumed already.
func (p *Peer[T]) OnResume(f *Frame, wants, wanted func(Channel) bool, now time.Duration) bool {
	if p.resumed {
		return false
	}
	p.confirm(f.Position)
	p.Expire(now)
	p.node.Expire(now)

	// From this time on, the backlog may lack messages that the peer's subscribers expect.
	since := f.Detail.Since
	switch p.state {
	case unused:
		since = f.Detail.Promised
	case givenUp:
		since = min(since, p.givenUpAt)
	}
	complete := p.Keeps() && p.changedAt < since // for the channels that were wanted
	lacks := func(s stamp) bool { return s.Position > p.confirmed && s.At >= since }

	for channel, last := range p.node.forgotten {
		if lacks(*last) && wants(channel) && !(complete && wanted(channel)) {
			p.loss.channels.Add(channel)
			p.loss.position = max(p.loss.position, last.Position)
		}
	}
	if lacks(p.node.unnamed) {
		p.loss = loss{position: max(p.loss.position, p.node.unnamed.Position), channels: Channels{All: true}}
	}
	p.addFromHistory(func(m *Message) bool { return lacks(m.stamp) && wants(m.Channel) })

	p.state, p.resumed, p.changedAt = keeping, true, now
	p.resend(now)
	return true
}

// addFromHistory merges some messages of the history into the backlog.
func (p *Peer[T]) addFromHistory(needed func(*Message) bool) {
	var all []Message
	for i := range p.node.history.Len() {
		if m := p.node.history.At(i); needed(m) {
			all = append(all, *m)
		}
	}
	if len(all) == 0 {
		return
	}
	for p.kept.Len() > 0 {
		all = append(all, p.kept.take())
	}
	slices.SortFunc(all, func(a, b Message) int { return cmp.Compare(a.Position, b.Position) })
	for _, m := range slices.CompactFunc(all, func(a, b Message) bool { return a.Position == b.Position }) {
		p.kept.add(m)
	}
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
		channels := Channels{All: p.loss.channels.All, names: maps.Clone(p.loss.channels.names)}
		p.Queue(Frame{Type: Lost, Clock: now, Position: p.loss.position, Detail: &Detail{Channels: channels}}, none)
	}
	sendBelow(p.node.position + 1)
	p.node.Resent += uint64(p.kept.Len())
	p.StopWaiting(p.node.position)
}

// Owes reports whether the peer lacks a message although its publisher no longer waits.
func (p *Peer[T]) Owes() bool { return p.loss.position > 0 || p.holdsLate() }

// Inquire queues an Inquiry. What has ended before this node's first subscription does not concern it.
func (p *Peer[T]) Inquire(awaySince, now time.Duration) {
	var none T
	p.Queue(Frame{Type: Inquiry, Clock: now, Detail: &Detail{Since: p.TheirTime(max(awaySince, p.node.promised))}}, none)
}
