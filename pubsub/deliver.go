package pubsub

import "time"

// arrival says how a message has reached this node.
type arrival struct {
	from       *peer // nil: it was published here
	at, sentAt time.Duration
	unawaited  bool // Publish may have returned before at
}

// order keeps the messages of successive calls in order, if the calls were made on different nodes. Usually that needs
// nothing, because a call returns only when its message is in the buffers. But no publisher waits long for a node that hangs.
type order struct {
	from    *peer         // of the last message
	at      time.Duration // when that came
	otherAt time.Duration // when the last one from another node came
	started bool
	mixed   bool // there is an otherAt
}

// overtaken notes a message, and reports whether that of a later call may have come before it.
func (o *order) overtaken(a arrival) bool {
	if o.started && a.from != o.from {
		o.otherAt, o.mixed = o.at, true
	}
	o.from, o.at, o.started = a.from, a.at, true
	return a.unawaited && o.mixed && o.otherAt >= a.sentAt-transit
}

// matching calls f for each subscription of this node that wants a channel, and for each of its patterns that matches.
func (b *Bus) matching(channel string, f func(s *Subscription, kind kind, pattern string)) {
	for s := range b.local[byChannel][channel] {
		f(s, byChannel, "")
	}
	for pattern, subscriptions := range b.local[byPattern] {
		if matches(pattern, channel) {
			for s := range subscriptions {
				f(s, byPattern, pattern)
			}
		}
	}
}

// deliver gives a message to this node's subscribers, and counts them.
func (b *Bus) deliver(channel, payload string, a arrival) (receivers int) {
	b.matching(channel, func(s *Subscription, kind kind, pattern string) {
		receivers++
		s.reached = true
		if s.order.overtaken(a) {
			b.gap(s, gapError(a.from, "has sent messages that came too late to keep their order"))
			return
		}
		b.stats.Delivered++
		if s.buffer.put(Message{Channel: channel, Payload: payload, Pattern: pattern, ByPattern: kind == byPattern}, a.at) {
			b.stats.Overflows++
			b.stats.Gaps++
		}
	})
	return receivers
}

// crowd returns what a channel's publishers should wait for while a subscriber catches up, or nil.
func (b *Bus) crowd(channel string) (caughtUp <-chan struct{}) {
	if b.crowded.Load() > 0 {
		b.matching(channel, func(s *Subscription, _ kind, _ string) {
			if caughtUp == nil {
				caughtUp = s.buffer.crowd()
			}
		})
	}
	return caughtUp
}
