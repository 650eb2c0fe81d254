package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

// messages publishes on three channels. Each process subscribes to a pattern for as long as it lives, and to single
// channels for a while. inbox_test.go checks what the subscriptions get.
type messages struct {
	apps[*inbox] // of the pattern; a process without a bus has none
	w            *world

	mu        sync.Mutex // guards what follows, and the fields of its elements
	published []*message // in the order of the calls; a payload is an index
	inboxes   []*inbox
}

type message struct {
	harness.Span // of the call
	number       int
	channel      string
	by           *process
	// next is the number of the first call after this one has succeeded, or 0. Times would not order the calls of one instant.
	next int
}

func (m *message) String() string {
	return fmt.Sprintf("message %d of %v to %s, %v", m.number, m.by, m.channel, m.Span)
}

func (m *message) precedes(o *message) bool { return o != nil && m.next > 0 && m.next <= o.number }

var channels = []string{"a.1", "a.2", "b.1"}

const pattern = "a.*"

func newMessages(w *world) workload { return &messages{w: w} }

func (x *messages) open(p *process) {
	if !slices.Contains(x.w.busless, p.host.Name()) {
		x.openBus(p)
	}
}

// openBus lets a later process publish at once, because a new bus does not know the subscribers yet.
func (x *messages) openBus(p *process) {
	in := &inbox{on: p, name: pattern}
	x.put(p, in)
	begin := func() *story {
		time.Sleep(time.Microsecond) // so that its start is no excuse
		return x.w.storyOf("messages").since(x.w.now(), p)
	}
	x.w.whenStarted(p, func() { x.subscribe(x.w.life, begin(), in) })
	if x.w.busyUntil.Load() > 0 && !x.w.with("idle") {
		x.w.whenStarted(p, func() { _, _ = x.publish(begin(), p, channels[0]) })
	}
}

func (x *messages) hasBus(p *process) bool {
	_, ok := x.byProcess.Load(p)
	return ok
}

// pick also returns paused processes, because a call may have begun just before the pause.
func (x *messages) pick(s *story) *process {
	return s.pickAmong(func(p *process) bool {
		return (p.state == serving || p.state == leaving) && !p.isShunned && x.hasBus(p)
	})
}

func (x *messages) callers() []caller {
	return []caller{{2, time.Second, x.publishInTurn}, {1, 2 * time.Second, x.subscribeForAWhile}}
}

func (x *messages) publishInTurn(s *story) {
	for range 3 {
		p := x.pick(s)
		_, _ = x.publish(s.since(s.now(), p), p, oneOf(s.r, channels...))
	}
}

func (x *messages) subscribeForAWhile(s *story) {
	in := &inbox{on: x.pick(s), name: oneOf(s.r, channels...)}
	ctx, cancel := context.WithTimeout(s.life, harness.Between(s.r, time.Second, 40*time.Second))
	s.tasks.Go(func() {
		defer cancel()
		x.subscribe(ctx, s.since(s.now(), in.on), in)
	})
}

func claimPrompt(s *story, call string, limit time.Duration) {
	const silentNode = 450 * time.Millisecond // a call that waits for one takes longer
	s.claimInTime(call, s.begun, limit-harness.Slack)
	s.claim(noWait, served, s.now()-s.begun <= silentNode, "%s has waited", call)
}

func (x *messages) publish(s *story, p *process, channel string) (receivers int, err error) {
	x.mu.Lock()
	m := &message{Span: harness.Span{From: s.begun}, number: len(x.published), channel: channel, by: p}
	x.published = append(x.published, m)
	x.mu.Unlock()
	receivers, err = pubsub.Open(p.Node).Publish(context.Background(), channel, fmt.Sprint(m.number))
	claimPrompt(s, "Publish", 2*time.Second)
	if s.failed("Publish", err) || s.stateOf(p) == killed {
		return 0, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	m.To, m.next = s.now(), len(x.published)
	return receivers, nil
}

func (x *messages) subscribe(ctx context.Context, s *story, in *inbox) {
	call := pubsub.Open(in.on.Node).Subscribe
	if in.name == pattern {
		call = pubsub.Open(in.on.Node).SubscribePatterns
	}
	subscription, err := call(ctx, in.name)
	claimPrompt(s, "Subscribe", time.Second)
	isOver := func() bool { return ctx.Err() != nil || s.stateOf(in.on) != serving }
	if err != nil {
		s.claim("Subscribe succeeds", always, isOver(), "%v", err)
		return
	}
	x.mu.Lock()
	in.begin(s, len(x.published))
	x.inboxes = append(x.inboxes, in)
	x.mu.Unlock()
	for m, err := range subscription.Messages() {
		x.mu.Lock()
		if err == nil {
			in.noteMessage(s, m, x.published)
		} else if errors.Is(err, pubsub.ErrGap) && !isOver() {
			in.noteGap(s, err)
		}
		x.mu.Unlock()
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	in.until = s.now()
}

func (x *messages) probe(p *process) error {
	if !x.hasBus(p) {
		return nil
	}
	if count := pubsub.Open(p.Node).Stats().Unreachable; count > 0 {
		return fmt.Errorf("the bus has no link to %d members", count)
	}
	return x.w.quickly("Publish", func(context.Context) error {
		_, err := x.publish(x.w.newStory().since(x.w.now(), p), p, channels[0])
		return err
	})
}

func (x *messages) check(s *story) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, in := range x.inboxes {
		in.check(s, x.published)
	}
	for _, p := range s.running() {
		s.claim("each bus gets messages", always, !x.hasBus(p) || len(x.on(p).arrivals) > 0, "%v has none", p)
	}
}

func openBusLate(w *world, p *process) error {
	workOf[*messages](w).openBus(p)
	return nil
}

func (w *world) publishOnce(s step) error {
	return onEach(func(w *world, p *process) error {
		receivers, err := workOf[*messages](w).publish(w.newStory(), p, channels[0])
		if err == nil && s.number > 0 && receivers != int(s.number) {
			return fmt.Errorf("it counts %d receivers", receivers)
		}
		return err
	})(w, s)
}

// expectLoss returns a step that waits for its duration, or until a loss is reported.
func expectLoss(want bool) func(*world, step) error {
	return func(w *world, s step) error {
		x := workOf[*messages](w)
		return onEach(func(_ *world, p *process) error {
			got := await(cmp.Or(s.time, time.Minute), func() bool {
				x.mu.Lock()
				defer x.mu.Unlock()
				return x.on(p).lastLoss > 0
			})
			if got != want {
				return fmt.Errorf("a loss is reported: %v", got)
			}
			return nil
		})(w, s)
	}
}
