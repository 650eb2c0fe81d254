package rules

import "time"

// Publish returns when the subscribers' nodes have the message, so a later call on any node cannot overtake it. But
// no publisher waits long for a silent node, and its message is then late. Only the publishing node knows which messages
// are late, so it reports them in an Unordered frame after the last one.

// lateness tracks a link's late messages: those whose publishers returned before the peer had acknowledged them.
type lateness struct {
	lateUpTo uint64 // no publisher waits any more for the messages up to this position

	// The late messages that the peer has confirmed since the last report.
	lateChannels Channels
	lateSince    time.Duration // when the earliest of the unreported late messages was published
	lastMoved    uint64        // position of the last late message that was sent after newer ones, or 0
	reportAt     uint64        // the Unordered frame is held back until the peer has confirmed this position
}

// StopWaiting notes that the publisher of a message returns without the peer's acknowledgement.
func (p *Peer[T]) StopWaiting(position uint64) {
	if p.resumed { // without a resumed link, the next link marks the whole backlog as late anyway
		p.lateUpTo = max(p.lateUpTo, position)
	}
}

func (p *Peer[T]) holdsLate() bool { return p.kept.Len() > 0 && p.kept.At(0).Position <= p.lateUpTo }

// noteIfLate adds a message to the next Unordered report if its publisher has stopped waiting for it.
func (p *Peer[T]) noteIfLate(m Message) {
	if m.Position > p.lateUpTo {
		return
	}
	if p.lateChannels.empty() {
		p.lateSince, p.reportAt = m.At, p.lateUpTo
	}
	p.lateSince = min(p.lateSince, m.At)
	p.lateChannels.Add(m.Channel)
	if m.movedFrom != 0 {
		p.lastMoved = m.Position
	}
}

// reportLate queues an Unordered frame once the peer has confirmed a whole run of late messages, so that one frame covers them.
func (p *Peer[T]) reportLate(now time.Duration) {
	if p.holdsLate() && p.confirmed < p.reportAt {
		return
	}
	p.queueReport(now)
}

// reportAllLate queues an Unordered frame for all late messages at once, including those that the peer has not confirmed.
func (p *Peer[T]) reportAllLate(now time.Duration) {
	for i := range p.kept.Len() {
		p.noteIfLate(*p.kept.At(i))
	}
	p.queueReport(now)
	p.lateness = lateness{}
}

func (p *Peer[T]) queueReport(now time.Duration) {
	if p.lateChannels.empty() {
		return
	}
	var none T
	detail := &Detail{Since: p.TheirTime(p.lateSince), Channels: p.lateChannels}
	p.Queue(Frame{Type: Unordered, Clock: now, Position: p.lastMoved, Detail: detail}, none)
	p.lateChannels, p.lastMoved = Channels{}, 0
}
