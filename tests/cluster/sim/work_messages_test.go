package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

// messages publishes on one channel, to which every process subscribes.
type messages struct {
	apps[*inbox]
	w *world

	mu        sync.Mutex // guards published, and all inboxes
	published []message  // those whose Publish has returned nil, in that order
}

type message struct {
	harness.Span
	payload string
	by      *process
}

type inbox struct {
	since   time.Duration  // Subscribe returned then
	places  map[string]int // in which the payloads came, from 1 on
	lastGap time.Duration
}

func newMessages(w *world) workload { return &messages{w: w} }

func (x *messages) open(p *process) {
	in := &inbox{since: harness.ForEver, places: make(map[string]int)}
	x.put(p, in)
	x.w.whenStarted(p, func() { x.receive(x.w.newStory().since(x.w.now(), p), p, in) })
}

func (x *messages) receive(s *story, p *process, in *inbox) {
	subscription, err := pubsub.Open(p.Node).Subscribe(s.life, "news")
	if s.failed("Subscribe", err) {
		return
	}
	x.mu.Lock()
	in.since = s.now()
	x.mu.Unlock()
	for m, err := range subscription.Messages() {
		s := s.since(s.now(), p)
		x.mu.Lock()
		if errors.Is(err, pubsub.ErrGap) {
			in.lastGap = s.now()
			s.since(in.since, p).claim("only a fault causes a gap", served, false, "%v", err)
		} else if err == nil {
			s.claim("a message comes once", always, in.places[m.Payload] == 0, "%s comes again", m.Payload)
			in.places[m.Payload] = len(in.places) + 1
		}
		x.mu.Unlock()
	}
}

func (x *messages) callers() []caller { return []caller{{2, 400 * time.Millisecond, x.publish}} }

func (x *messages) publish(s *story) {
	p, payload := s.pick(), s.log.Next()
	_, err := pubsub.Open(p.Node).Publish(context.Background(), "news", payload)
	s.claimInTime("Publish", s.begun, 2*time.Second)
	if s.failed("Publish", err) || s.stateOf(p) == killed {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.published = append(x.published, message{harness.Span{From: s.begun, To: s.now()}, payload, p})
}

func (x *messages) probe(p *process) error {
	return x.w.quickly("Publish", func(ctx context.Context) error {
		_, err := pubsub.Open(p.Node).Publish(ctx, "news", x.w.log.Next())
		return err
	})
}

func (x *messages) check(s *story) {
	running := s.running()
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, p := range running {
		in, previous := x.on(p), make(map[*process]message)
		for _, m := range x.published {
			place := in.places[m.payload]
			if place == 0 && m.From > in.since {
				wrong := fmt.Sprintf("%v misses %s of %v", p, m.payload, m.by)
				s.addClaim(claim{Span: m.Span, what: "only a fault loses a message", needs: served, wrong: wrong})
				if slices.Contains(running, m.by) { // only the publisher's node knows of the loss
					s.claim("a gap follows a lost message", upgraded, in.lastGap >= m.From, "%s, %v", wrong, m.Span)
				}
			}
			if place == 0 || m.by.host.client { // a client's messages may change order if its member fails
				continue
			}
			if before := previous[m.by]; before.To < m.From {
				s.claim("a publisher's messages keep their order", always, in.places[before.payload] < place, "%v got %s before %s", p, m.payload, before.payload)
			}
			previous[m.by] = m
		}
	}
}
