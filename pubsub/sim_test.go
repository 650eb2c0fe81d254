package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// Members and clients publish and subscribe at random, while the episodes of sim_faults_test.go happen in a random
// order. sim_checks_test.go then checks all promises.
func TestSimMessagesWithFaults(t *testing.T) {
	harness.EachSeed(t, 4, func(t *testing.T, seed uint64) {
		for _, text := range runWorld(t, seed, episodes) {
			t.Error(text)
		}
	})
}

var channels = []string{"a.1", "a.2", "b.1"}

// world is a simulation, and all that happened in it.
type world struct {
	*harness.Simulation
	rand    *rand.Rand // of the episodes
	working sync.WaitGroup

	mu          sync.Mutex // guards what follows, and the fields of its elements
	actors      []*actor
	steps       int
	published   map[string]*published // by payload
	subscribers []*subscriber
	faults      []fault
}

// moment is a time, with the order of all that happens at that time.
type moment struct {
	at   time.Duration
	step int
}

// actor is a node whose application publishes and subscribes.
type actor struct {
	*harness.SimNode
	client bool
	ctx    context.Context
	stop   context.CancelFunc
}

type published struct {
	channel, node string
	byClient      bool
	began, ended  moment
	err           error
}

type subscriber struct {
	node, pattern string
	began, since  moment // of the call, and of its return
	until         moment // when it stopped reading
	messages      []received
	gaps          []gapSeen
}

type received struct {
	moment
	pubsub.Message
}

type gapSeen struct {
	moment
	err error
}

type fault struct {
	name     string
	effect   effect
	from, to time.Duration
}

func runWorld(t *testing.T, seed uint64, list []episode) (wrong []string) {
	harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
		w := &world{Simulation: s, rand: rand.New(rand.NewPCG(seed, 0)), published: make(map[string]*published)}
		s.Quiet, s.Links = true, harness.Uneven(rand.New(rand.NewPCG(seed, 1)))
		s.Change = func(c *cluster.Config) { c.Memory = 16 << 20 }
		for _, n := range s.Cluster(3) {
			w.act(n, false)
		}
		w.act(startClient(s, "c1"), true)
		w.act(startClient(s, "c2"), true)
		ctx, stop := context.WithCancel(context.Background())
		w.working.Go(func() { w.hop(ctx, rand.New(rand.NewPCG(seed, 2))) })
		for _, i := range w.rand.Perm(len(list)) {
			w.play(list[i])
		}
		stop()
		for _, a := range w.living() {
			w.retire(a)
		}
		w.working.Wait()
		wrong = w.check()
	})
	return wrong
}

func (w *world) now() moment {
	w.steps++
	return moment{time.Since(w.Start), w.steps}
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) living() []*actor {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.actors)
}

// act lets a node publish and subscribe, from this moment on.
func (w *world) act(n *harness.SimNode, client bool) *actor {
	a := &actor{SimNode: n, client: client}
	a.ctx, a.stop = context.WithCancel(context.Background())
	w.locked(func() { w.actors = append(w.actors, a) })
	random := func() *rand.Rand { return rand.New(rand.NewPCG(w.rand.Uint64(), 0)) }
	publishing, subscribing := random(), random()
	w.working.Go(func() {
		for a.ctx.Err() == nil {
			w.publish(a, publishing)
			time.Sleep(harness.Between(publishing, 20*time.Millisecond, time.Second))
		}
	})
	w.working.Go(func() { w.subscribe(a.ctx, a, "a.*") })
	w.working.Go(func() {
		for a.ctx.Err() == nil {
			ctx, cancel := context.WithTimeout(a.ctx, harness.Between(subscribing, 500*time.Millisecond, 20*time.Second))
			w.subscribe(ctx, a, channels[subscribing.IntN(len(channels))])
			cancel()
		}
	})
	return a
}

// retire ends a node's application.
func (w *world) retire(a *actor) {
	w.locked(func() { w.actors = slices.DeleteFunc(w.actors, func(o *actor) bool { return o == a }) })
	a.stop()
}

// hop makes successive calls on different nodes.
func (w *world) hop(ctx context.Context, r *rand.Rand) {
	for ctx.Err() == nil {
		for range 3 {
			if all := w.living(); len(all) > 0 {
				w.publish(all[r.IntN(len(all))], r)
			}
		}
		time.Sleep(harness.Between(r, 20*time.Millisecond, 500*time.Millisecond))
	}
}

func (w *world) publish(a *actor, r *rand.Rand) {
	p, payload := &published{channel: channels[r.IntN(len(channels))], node: a.Name(), byClient: a.client}, ""
	w.locked(func() {
		p.began = w.now()
		payload = fmt.Sprint(p.began.step)
		w.published[payload] = p
	})
	_, err := bus(a.SimNode).Publish(context.Background(), p.channel, payload)
	w.locked(func() {
		if p.ended, p.err = w.now(), err; a.ctx.Err() != nil {
			p.err = context.Canceled // the process may be dead, and then the call has never returned
		}
	})
}

func (w *world) subscribe(ctx context.Context, a *actor, name string) {
	s, call := &subscriber{node: a.Name(), pattern: name}, bus(a.SimNode).Subscribe
	if !slices.Contains(channels, name) {
		call = bus(a.SimNode).SubscribePatterns
	}
	w.locked(func() { s.began = w.now() })
	sub, err := call(ctx, name)
	if err != nil {
		if ctx.Err() == nil {
			w.Errorf("%s subscribes: %v", a.Name(), err)
			<-ctx.Done()
		}
		return
	}
	w.locked(func() { s.since, w.subscribers = w.now(), append(w.subscribers, s) })
	for m, err := range sub.Messages() {
		w.locked(func() {
			if errors.Is(err, pubsub.ErrGap) {
				s.gaps = append(s.gaps, gapSeen{w.now(), err})
			} else if err == nil {
				s.messages = append(s.messages, received{w.now(), m})
			}
		})
	}
	w.locked(func() { s.until = w.now() })
}
