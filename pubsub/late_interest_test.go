//go:build long

package pubsub_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

// lateSubscribers subscribe at one node while another publishes, and the latency between the two keeps changing.
// So many subscriptions are confirmed late, and others only seem to be.
type lateSubscribers struct {
	publisher, subscriber *harness.SimNode
	calls                 sync.WaitGroup

	mu        sync.Mutex // guards what follows
	begun     int        // calls of Publish, which number the messages
	published map[int]string
	subs      []lateSubscriber
}

type lateSubscriber struct {
	*pubsub.Subscription
	channel string
	from    int // the first message that it must get
}

func TestLateSubscriptionsKeepEachChannelInOrder(t *testing.T) {
	harness.EachSeed(t, 20, func(t *testing.T, seed uint64) {
		simulate(t, func(t *testing.T, s *harness.Simulation) {
			s.Change = func(c *cluster.Config) {
				c.RequestTimeout = 200 * time.Millisecond
				c.Failover = cluster.MaxFailover
			}
			nodes := s.Cluster(2)
			subscribe(t, nodes[1], "first")
			publish(t, nodes[0], "first", "0", 1)
			l := &lateSubscribers{publisher: nodes[0], subscriber: nodes[1], published: make(map[int]string)}
			r := rand.New(rand.NewPCG(seed, 1))
			for i := range 300 {
				l.event(s, r, fmt.Sprint("c", i/30+r.IntN(3), "x"))
				synctest.Wait()
				time.Sleep(23 * time.Millisecond)
			}
			setLinks(s, nodes[0], nodes[1], simnet.LAN())
			l.calls.Wait()
			time.Sleep(8 * time.Second)
			l.check(t)
		})
	})
}

func (l *lateSubscribers) event(s *harness.Simulation, r *rand.Rand, channel string) {
	hosts := []string{l.publisher.Host.Name(), l.subscriber.Host.Name()}
	switch x := r.IntN(100); {
	case x < 6:
		from := r.IntN(2)
		latency := []time.Duration{1, 1, 300, 700}[r.IntN(4)] * time.Millisecond
		s.Net.SetLink(hosts[from], hosts[1-from], simnet.Link{Latency: latency})
	case x < 8:
		heal := partition(s, l.subscriber, simnet.Refuse)
		heal()
	case x < 30:
		asPattern := r.IntN(3) == 0
		l.calls.Go(func() { l.subscribe(channel, asPattern) })
	default:
		l.calls.Go(func() { l.publish(channel) })
	}
}

func (l *lateSubscribers) subscribe(channel string, asPattern bool) {
	ctx := context.Background()
	sub, err := bus(l.subscriber).Subscribe(ctx)
	switch {
	case err != nil:
	case asPattern:
		err = sub.AddPatterns(ctx, channel+"*")
	default:
		err = sub.Add(ctx, channel)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.subs = append(l.subs, lateSubscriber{sub, channel, l.begun})
	}
}

func (l *lateSubscribers) publish(channel string) {
	l.mu.Lock()
	number := l.begun
	l.begun++
	l.mu.Unlock()
	_, err := bus(l.publisher).Publish(context.Background(), channel, fmt.Sprintf("%04d", number))
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.published[number] = channel
	}
}

func (l *lateSubscribers) check(t *testing.T) {
	if len(l.subs) == 0 || len(l.published) == 0 {
		t.Errorf("%d subscriptions and %d messages", len(l.subs), len(l.published))
	}
	for _, sub := range l.subs {
		got := slices.DeleteFunc(drain(sub.Subscription), func(x string) bool { return x == doubt })
		inOrder := slices.Compact(slices.Sorted(slices.Values(got)))
		if slices.Contains(got, gap) || !slices.Equal(got, inOrder) {
			t.Errorf("%s has %v", sub.channel, got)
		}
		for number, channel := range l.published {
			if channel == sub.channel && number >= sub.from && !slices.Contains(got, fmt.Sprintf("%04d", number)) {
				t.Errorf("%s lacks %d: %v", channel, number, got)
			}
		}
	}
}
