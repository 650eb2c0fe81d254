package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"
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
			if w.faultIn(g.at, g.at) == nil {
				report("a gap without a fault on %s at %v: %v", s.node, g.at, g.err)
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

// checkOrder checks what a subscriber has got, and returns it.
func (w *world) checkOrder(s *subscriber, report func(string, ...any)) map[*published]bool {
	got, latest := make(map[*published]bool), &published{}
	for _, m := range s.messages {
		p := w.published[m.Payload]
		switch {
		case p == nil || p.channel != m.Channel || !s.wants(m.Channel):
			report("a wrong message on %s: %+v", s.node, m)
			continue
		case got[p]:
			report("a second copy on %s of what %s published at %v", s.node, p.node, p.began.at)
		case p.err == nil && p.ended.step < latest.began.step:
			report("out of order on %s: %+v came after %+v", s.node, *p, *latest)
		}
		if got[p] = true; p.began.step > latest.began.step {
			latest = p
		}
	}
	return got
}

// checkLosses checks that each lost message has a fault, a gap soon after that began, and a gap after the loss.
func (w *world) checkLosses(s *subscriber, got map[*published]bool, report func(string, ...any)) {
	hasGap := func(from, to time.Duration) bool {
		return s.until.at <= to || slices.ContainsFunc(s.gaps, func(g gapSeen) bool { return g.at >= from && g.at <= to })
	}
	for _, p := range w.published {
		if got[p] || p.err != nil || !s.wants(p.channel) || p.began.step < s.since.step || p.ended.at >= s.until.at {
			continue
		}
		switch f := w.faultIn(p.began.at, p.ended.at); {
		case f == nil:
			report("a loss without a fault on %s: %+v", s.node, *p)
		case s.since.at < f.from && !hasGap(f.from, p.began.at+noticeWithin):
			report("no gap in time on %s for %+v", s.node, *p)
		case !hasGap(p.began.at, f.to):
			report("no gap after the loss on %s of %+v; since %v, gaps %v", s.node, *p, s.since.at, s.gaps)
		}
	}
}
