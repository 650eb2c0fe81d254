package rules

import (
	"slices"
	"time"
)

// A subscriber stops waiting at a deadline, even if the peer has not confirmed its subscription. So the subscription is sent
// with that deadline. If it arrives later, the peer sends from its history the messages that it has skipped since then.
// Newer messages may have been sent already, so the resent ones get new positions.

// Subscribing notes when a new subscription stops waiting for the peers. Call Unconfirmed for each one without a link.
func (n *Node) Subscribing(deadline time.Duration) { n.promised = min(n.promised, deadline) }

// Unconfirmed records that a subscription, which could not be sent to the peer, expects all messages from since on.
// The next link asks the peer for them.
func (p *Peer[T]) Unconfirmed(since time.Duration) { p.unconfirmed = min(p.unconfirmed, since) }

// Subscribe queues a frame that announces a new subscription, which expects all messages from deadline on. It needs a link.
func (p *Peer[T]) Subscribe(body string, deadline, now time.Duration) {
	var none T
	p.Queue(Frame{Type: TimedInterest, Clock: now, Body: body, Detail: &Detail{Since: p.TheirTime(deadline)}}, none)
	p.lastEntry().since = deadline
}

// unconfirmedOnLink returns the earliest time from which a subscription that the peer has not acknowledged expects
// messages, or never if there is none.
func (w *window[T]) unconfirmedOnLink() time.Duration {
	since := never
	for i := range w.queue.Len() {
		if e := w.queue.At(i); e.Type == TimedInterest || e.Type == Resume {
			since = min(since, e.since)
		}
	}
	return since
}

// Overdue reports whether a subscription already expects messages although the peer has not acknowledged it.
// If the peer leaves now, messages may be lost.
func (p *Peer[T]) Overdue(now time.Duration) bool { return p.unconfirmedOnLink() <= now }

// OnInterest handles a peer's new subscriptions. If they arrive after their deadline, it queues the messages that they have
// missed, or reports their loss. apply must add the frame's names to wants. OnInterest returns false if the frame must
// not be acknowledged, because this node has already queued its leave notice.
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
	// since is only a lower bound, so skip the channels that the peer already wanted: an old message must not follow newer ones.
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
	first uint64 // words[0] covers the 64 positions from first*64 on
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
