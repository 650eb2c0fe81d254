package rules

import (
	"slices"
	"time"
)

// A subscriber stops waiting at a deadline, even if the peer has not confirmed its subscription. So the interest
// travels with that deadline. If it comes later, the peer sends what it has left out since, from its history.
// Later messages may have arrived by then, so these get new positions.

// Subscribing notes when a new subscription stops waiting for the peers. Call Unconfirmed for each one without a link.
func (n *Node) Subscribing(deadline time.Duration) { n.promised = min(n.promised, deadline) }

// Unconfirmed notes that a subscription, of which no link tells the peer, counts from a time on.
func (p *Peer[T]) Unconfirmed(since time.Duration) { p.unconfirmed = min(p.unconfirmed, since) }

// Subscribe queues the interest of a new subscription. It needs a link that resumes.
func (p *Peer[T]) Subscribe(body string, deadline, now time.Duration) {
	var none T
	p.Queue(Frame{Type: TimedInterest, Clock: now, Body: body, Detail: &Detail{Since: p.TheirTime(deadline)}}, none)
	p.lastEntry().since = deadline
}

// unconfirmedOnLink returns from when on the subscriptions count that the peer has not acknowledged.
func (w *window[T]) unconfirmedOnLink() time.Duration {
	since := never
	for i := range w.queue.Len() {
		if e := w.queue.At(i); e.Type == TimedInterest || e.Type == Resume {
			since = min(since, e.since)
		}
	}
	return since
}

// Overdue reports whether the peer may be leaving messages out. Its goodbye is then a loss.
func (p *Peer[T]) Overdue(now time.Duration) bool { return p.unconfirmedOnLink() <= now }

// OnInterest takes a TimedInterest, and queues what was left out. apply adds the frame's names to wants.
// It returns false if the frame must not be acknowledged, because nothing can follow this node's goodbye.
func (p *Peer[T]) OnInterest(f *Frame, wants func(Channel) bool, apply func(), now time.Duration) bool {
	since := f.Detail.Since
	if p.parting || !p.resumed || now < since {
		apply()
		return !p.parting
	}
	var unwanted []Channel
	for channel, last := range p.node.forgotten {
		if last.At >= since && !wants(channel) {
			unwanted = append(unwanted, channel)
		}
	}
	// The deadline is only a lower bound. An old message on a channel that was wanted in time must not follow newer ones.
	var leftOut []Message
	for m := range p.node.historySince(since) {
		if !p.given.has(m.Position) && !wants(m.Channel) {
			leftOut = append(leftOut, m)
		}
	}
	apply()

	var none T
	for _, m := range leftOut {
		if wants(m.Channel) {
			p.give(m.Position)
			m = p.node.move(m)
			p.kept.add(m)
			p.Queue(m.frame(now), none)
			p.StopWaiting(m.Position)
			p.node.Resent++
		}
	}

	lost := slices.DeleteFunc(unwanted, func(c Channel) bool { return !wants(c) })
	for _, channel := range lost {
		p.loss.channels.Add(channel)
	}
	all := p.node.hasUnnamedSince(since)
	if all {
		p.loss.channels = Channels{All: true}
	}
	if all || len(lost) > 0 {
		p.loss.position = p.node.nextPosition()
		p.queueLoss(now)
	}
	return true
}

// give notes that a message of the history has been put into the backlog.
func (p *Peer[T]) give(position uint64) {
	if history := &p.node.history; history.Len() > 0 {
		p.given.add(position, history.At(0).Position)
	}
}

// positions is a set with one bit for each position of the history.
type positions struct {
	first uint64 // the number of words[0]
	words []uint64
}

// add adds a position, and forgets those below oldest. oldest never falls.
func (s *positions) add(position, oldest uint64) {
	s.words = s.words[min(oldest/64-s.first, uint64(len(s.words))):]
	s.first = oldest / 64
	i := position/64 - s.first
	for uint64(len(s.words)) <= i {
		s.words = append(s.words, 0)
	}
	s.words[i] |= 1 << (position % 64)
}

func (s *positions) has(position uint64) bool {
	i := position/64 - s.first
	return i < uint64(len(s.words)) && s.words[i]&(1<<(position%64)) != 0
}
