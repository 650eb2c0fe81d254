package rules

import "time"

// Publish returns when the subscribers' nodes have the message, so a later call on any node cannot overtake it. But
// no publisher waits long for a silent node. Only the publisher knows which messages it has not waited for, so
// it reports them, behind the last one.

// lateness has the late messages of a link.
type lateness struct {
	lateUpTo uint64 // nobody waits for the messages up to this position

	// The late messages that the peer has confirmed since the last report.
	lateChannels Channels
	lateSince    time.Duration // when the first was published
	lastMoved    uint64        // the position of the last one that was moved behind later messages, or 0
	reportAt     uint64        // the report waits until the peer has confirmed this position
}

// StopWaiting notes that the publisher of a message returns without the peer's acknowledgement.
func (p *Peer[T]) StopWaiting(position uint64) {
	if p.resumed { // otherwise the next link sends it as a late one
		p.lateUpTo = max(p.lateUpTo, position)
	}
}

func (p *Peer[T]) holdsLate() bool { return p.kept.Len() > 0 && p.kept.At(0).Position <= p.lateUpTo }

// noteIfLate takes a message that the peer has confirmed.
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

// reportLate queues one report for a whole run of late messages.
func (p *Peer[T]) reportLate(now time.Duration) {
	if p.holdsLate() && p.confirmed < p.reportAt {
		return
	}
	p.queueReport(now)
}

// reportAllLate does not wait for the peer's confirmations.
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
