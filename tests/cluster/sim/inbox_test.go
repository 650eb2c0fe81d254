package sim

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"time"

	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The claims about messages that a plan can demand.
const (
	noWait      = "only a fault makes a bus wait"
	noGap       = "only a fault causes a gap"
	noDelay     = "only a fault delays or loses a message"
	inOrder     = "messages keep their order"
	inOwnOrder  = "a publisher's messages keep their order"
	onlyDelayed = "each message arrives in the end"
	onlyDoubts  = "no loss is reported"
	gapInTime   = "a gap comes soon"
	gapIfLate   = "a gap follows an overtaken message"
	lossIsTold  = "a loss is reported"
)

const (
	// gapWithin is how long a subscriber may wait for a message without a gap.
	gapWithin = 4 * time.Second
	// lossWithin is how long after a fault a node may conclude that a silent member has ended.
	lossWithin = 35 * time.Second
)

// An inbox has what a subscription has got. messages.mu guards it.
type inbox struct {
	on    *process
	name  string       // a channel or the pattern
	call  harness.Span // of Subscribe
	first int          // the number of the first message after that call
	until time.Duration

	arrivals  map[*message]time.Duration
	newest    map[stream]*message
	overtaken *message // since the last gap, or nil

	firstGap, lastGap, lastLoss time.Duration
}

// A stream is the messages of a publisher to a channel. An empty field stands for all.
type stream struct {
	by      *process
	channel string
}

func (in *inbox) String() string {
	return fmt.Sprintf("the subscription of %v to %s since %v", in.on, in.name, in.call.To)
}

func (in *inbox) begin(s *story, first int) {
	in.call, in.first = harness.Span{From: s.begun, To: s.now()}, first
	in.until, in.firstGap = harness.ForEver, harness.ForEver
	in.arrivals, in.newest = make(map[*message]time.Duration), make(map[stream]*message)
}

func (in *inbox) wants(m *message) bool { return must(path.Match(in.name, m.channel)) }

// claim makes a claim about a message, which rests on what has happened during a span.
func (in *inbox) claim(s *story, what string, needs promise, during harness.Span, m *message, right bool) {
	c := claim{Span: during, what: what, needs: needs, used: []*process{in.on}}
	if !right {
		c.wrong = fmt.Sprintf("%v; %v", m, in)
	}
	s.addClaim(c)
}

func (in *inbox) noteGap(s *story, err error) {
	now := s.now()
	in.firstGap, in.lastGap, in.overtaken = min(in.firstGap, now), now, nil
	if errors.Is(err, pubsub.ErrDoubt) {
		s.since(now).claim(noGap, served, false, "%v: %v", in, err)
		return
	}
	in.lastLoss = now
	s.since(now-lossWithin).claim(onlyDoubts, served, false, "%v: %v", in, err)
}

func (in *inbox) noteMessage(s *story, got pubsub.Message, published []*message) {
	m := published[must(strconv.Atoi(got.Payload))]
	if in.arrivals[m] > 0 || got.Channel != m.channel || !in.wants(m) {
		s.since(s.now(), in.on).claim("a message comes once, to its subscribers", always, false, "%v as %v; %v", m, got, in)
	}
	in.arrivals[m] = s.now()
	if in.isOvertaken(m, stream{}) {
		in.overtaken = m
		in.claim(s, inOrder, served, m.Span, m, false)
	}
	if m.by.host.client { // its messages may change order if its member fails
		return
	}
	in.claim(s, inOwnOrder, always, harness.Span{From: m.From, To: s.now()}, m, !in.isOvertaken(m, stream{m.by, m.channel}))
	confirmed := in.call.To-in.call.From < harness.RequestTimeout
	if in.isOvertaken(m, stream{by: m.by}) && confirmed {
		in.claim(s, inOwnOrder, served, in.call, m, false)
	}
}

// isOvertaken adds a message to a stream, and reports whether that of a later call has come before it.
func (in *inbox) isOvertaken(m *message, among stream) bool {
	newest := in.newest[among]
	if newest == nil || m.number > newest.number {
		in.newest[among] = m
	}
	return m.precedes(newest)
}

func (in *inbox) check(s *story, published []*message) {
	lasts := in.until == harness.ForEver && s.stateOf(in.on) == serving // so it has all that it will get
	if m := in.overtaken; m != nil && lasts {
		in.claim(s, gapIfLate, served, m.Span, m, false)
	}
	reached := make(map[*process]bool) // a subscription that begins during an outage may not hear of that
	for _, m := range published[in.first:] {
		if m.next == 0 || !in.wants(m) || m.To >= in.until {
			continue
		}
		arrival, arrived := in.arrivals[m]
		due := harness.Span{From: m.From, To: m.From + gapWithin}
		inTime := arrived && arrival <= due.To
		in.claim(s, noDelay, served, m.Span, m, inTime)
		if inTime {
			reached[m.by] = true
			continue
		}
		if in.until > due.To && (in.name == pattern || reached[m.by]) {
			in.claim(s, gapInTime, served, due, m, in.firstGap <= due.To)
		}
		if arrived || !lasts {
			continue
		}
		in.claim(s, onlyDelayed, served, m.Span, m, false)
		in.claim(s, lossIsTold, served, m.Span, m, in.lastLoss >= m.From)
		// Only the publisher's node knows of the loss. A client's member may have ended before it knew a new subscription.
		if s.stateOf(m.by) == serving && (!m.by.host.client || in.name == pattern) {
			in.claim(s, "a gap follows a lost message", upgraded, m.Span, m, in.lastGap >= m.From)
		}
	}
}
