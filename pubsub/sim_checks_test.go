package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/pubsub"
)

const (
	// noticeWithin is how long a subscriber may take to notice a fault.
	noticeWithin = 4 * time.Second
	// Calls take calmCall at most without a fault, and slowCall with one.
	calmCall = 450 * time.Millisecond
	slowCall = 2 * time.Second
)

// check returns the broken promises.
func (w *world) check() (wrong []string) {
	report := func(format string, args ...any) {
		if len(wrong) < 10 {
			wrong = append(wrong, fmt.Sprintf(format, args...))
		}
	}
	received := 0
	for _, s := range w.subscribers {
		received += len(s.messages)
		w.checkLosses(s, w.checkOrder(s, report), report)
		if took := s.since.at - s.began.at; took > time.Second || took > calmCall && w.faultIn(s.began.at, s.since.at) == nil {
			report("a slow call: Subscribe on %s at %v took %v", s.node, s.began.at, took)
		}
		for _, g := range s.gaps {
			switch f := w.faultIn(g.at, g.at); {
			case f == nil:
				report("a gap without a fault on %s at %v: %v", s.node, g.at, g.err)
			case g.isLoss() && f.effect < loses:
				report("a loss is reported for a delay on %s at %v: %v", s.node, g.at, g.err)
			}
		}
	}
	for _, p := range w.published {
		calm := w.faultIn(p.began.at, p.ended.at) == nil
		switch took := p.ended.at - p.began.at; {
		case errors.Is(p.err, context.Canceled):
		case p.err != nil && calm:
			report("an error without a fault on %s at %v: %v", p.node, p.began.at, p.err)
		case took > slowCall || took > calmCall && calm:
			report("a slow call: Publish on %s at %v took %v", p.node, p.began.at, took)
		}
	}
	if received < len(w.published) {
		report("only %d messages were received, of %d", received, len(w.published))
	}
	if len(wrong) > 0 {
		wrong = append(wrong, fmt.Sprint("the faults: ", w.faults))
	}
	return wrong
}

func (w *world) faultIn(from, to time.Duration) *fault {
	for i, f := range w.faults {
		if from <= f.to && to >= f.from {
			return &w.faults[i]
		}
	}
	return nil
}

func (s *subscriber) wants(channel string) bool {
	ok, _ := path.Match(s.pattern, channel)
	return ok
}

func (g gapSeen) isLoss() bool { return !errors.Is(g.err, pubsub.ErrDoubt) }

// checkOrder checks what a subscriber has got, and returns when it got each message.
func (w *world) checkOrder(s *subscriber, report func(string, ...any)) map[*published]moment {
	got, latest := make(map[*published]moment), &published{}
	last := make(map[string]*published) // by stream
	// A publisher keeps its order across channels only for a subscription that it has confirmed.
	confirmed := s.since.at-s.began.at < cluster.DefaultRequestTimeout
	for _, m := range s.messages {
		p := w.published[m.Payload]
		if p == nil || p.channel != m.Channel || !s.wants(m.Channel) {
			report("a wrong message on %s: %+v", s.node, m)
			continue
		}
		stream := p.node
		if !confirmed {
			stream += " " + p.channel
		}
		_, twice := got[p]
		switch f := w.faultIn(p.began.at, p.ended.at); {
		case twice:
			report("a second copy on %s of what %s published at %v", s.node, p.node, p.began.at)
		case !p.byClient && last[stream] != nil && p.precedes(last[stream]):
			report("out of its publisher's order on %s: %+v came after %+v", s.node, *p, *last[stream])
		case !p.precedes(latest):
		case f == nil:
			report("out of order on %s: %+v came after %+v", s.node, *p, *latest)
		case s.until.at > f.to && !slices.ContainsFunc(s.gaps, func(g gapSeen) bool { return g.step > m.step && g.at <= f.to }):
			report("no gap after a late message on %s: %+v came after %+v", s.node, *p, *latest)
		}
		got[p], last[stream] = m.moment, p
		if p.began.step > latest.began.step {
			latest = p
		}
	}
	return got
}

func (p *published) precedes(o *published) bool { return p.err == nil && p.ended.step < o.began.step }

// checkLosses checks that each message that is lost or very late has a fault, and a gap soon after that began.
// A lost one needs a fault that may lose it, and a gap afterwards that is no doubt.
func (w *world) checkLosses(s *subscriber, got map[*published]moment, report func(string, ...any)) {
	hasGap := func(from, to time.Duration, loss bool) bool {
		fits := func(g gapSeen) bool { return g.at >= from && g.at <= to && (!loss || g.isLoss()) }
		return s.until.at <= to || slices.ContainsFunc(s.gaps, fits)
	}
	for _, p := range w.published {
		if p.err != nil || !s.wants(p.channel) || p.began.step < s.since.step || p.ended.at >= s.until.at {
			continue
		}
		arrival, has := got[p]
		if has && arrival.at <= p.began.at+noticeWithin {
			continue
		}
		switch f := w.faultIn(p.began.at, p.ended.at); {
		case f == nil:
			report("a loss without a fault on %s: %+v", s.node, *p)
		case s.since.at < f.from && !hasGap(f.from, p.began.at+noticeWithin, false):
			report("no gap in time on %s for %+v", s.node, *p)
		case has || s.until.at <= f.to:
		case f.effect < loses:
			report("a loss in place of a delay on %s: %+v; since %v", s.node, *p, s.since.at)
		case !hasGap(p.began.at, f.to, true):
			report("no gap after the loss on %s of %+v; since %v, gaps %v", s.node, *p, s.since.at, s.gaps)
		}
	}
}
