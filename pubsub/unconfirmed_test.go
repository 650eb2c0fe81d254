//go:build long

package pubsub_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

// keepSubscribing begins a short subscription at each tick, until stop is called.
func keepSubscribing(n *harness.SimNode, tick time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var calls sync.WaitGroup
	calls.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			calls.Go(func() {
				if sub, err := bus(n).Subscribe(ctx, fmt.Sprint("user", i)); err == nil {
					sub.Close()
				}
			})
			time.Sleep(tick)
		}
	})
	return func() {
		cancel()
		calls.Wait()
	}
}

func setLinks(s *harness.Simulation, a, b *harness.SimNode, link simnet.Link) {
	s.Net.SetLink(a.Host.Name(), b.Host.Name(), link)
	s.Net.SetLink(b.Host.Name(), a.Host.Name(), link)
}

// slowPair returns two members that take messages of 16 MiB, and have 100 Mbit/s between them.
func slowPair(s *harness.Simulation) []*harness.SimNode {
	s.Change = func(c *cluster.Config) { c.MaxValue, c.Memory = 16<<20, 256<<20 }
	nodes, link := s.Cluster(2), simnet.LAN()
	link.Bandwidth = 100e6 / 8
	setLinks(s, nodes[0], nodes[1], link)
	return nodes
}

func TestSteadySubscribingOutlastsAPause(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		setLinks(s, nodes[0], nodes[1], simnet.Link{Latency: 20 * time.Millisecond})
		sub := subscribe(t, nodes[1], "news")
		publish(t, nodes[0], "news", "1", 1)
		defer keepSubscribing(nodes[1], 30*time.Millisecond)()
		time.Sleep(time.Second)
		nodes[0].Freeze()
		time.Sleep(1200 * time.Millisecond)
		nodes[0].Thaw()
		send(t, nodes[0], "news", "2")
		expect(t, sub, "1", "2")
	})
}

// The message takes longer than Subscribe waits, and the subscriptions queue behind it.
func TestSteadySubscribingLetsALongMessagePass(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := slowPair(s)
		sub, long := subscribe(t, nodes[1], "news"), strings.Repeat("x", 16<<20)
		publish(t, nodes[0], "news", "1", 1)
		defer keepSubscribing(nodes[0], 100*time.Millisecond)()
		send(t, nodes[0], "news", long)
		send(t, nodes[0], "news", "2")
		time.Sleep(2 * time.Second)
		expect(t, sub, "1", long, "2")
	})
}

// Only the way to the publisher is slow, so its later messages arrive before it learns of the subscription.
func TestLinkMakesUpForALateSubscription(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*testing.T, *harness.Simulation, *harness.SimNode)
		want []string
	}{
		"from the history": {
			then: func(*testing.T, *harness.Simulation, *harness.SimNode) {},
			want: []string{"2", "1", "3", doubt},
		},
		"with a gap, beyond the history": {
			then: func(t *testing.T, _ *harness.Simulation, n *harness.SimNode) {
				for range 5 {
					send(t, n, "other", longest)
				}
			},
			want: []string{"2", gap},
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *harness.Simulation) {
				s.Change = func(c *cluster.Config) { c.RequestTimeout = 200 * time.Millisecond }
				nodes := s.Cluster(2)
				sub := subscribe(t, nodes[1], "old")
				publish(t, nodes[0], "old", "0", 1)
				s.Net.SetLink(nodes[1].Host.Name(), nodes[0].Host.Name(), simnet.Link{Latency: 400 * time.Millisecond})
				send(t, nodes[0], "new", "too early")
				if err := sub.Add(context.Background(), "new"); err != nil {
					t.Fatal(err)
				}
				expect(t, sub, "0", doubt)
				send(t, nodes[0], "new", "1")
				go func() { _, _ = bus(nodes[0]).Publish(context.Background(), "old", "2") }() // it waits for the slow way back
				synctest.Wait()
				send(t, nodes[0], "new", "3")
				c.then(t, s, nodes[0])
				time.Sleep(3 * time.Second)
				expect(t, sub, c.want...)
			})
		})
	}
}

// The subscription waits behind a long message, so the publisher leaves without having heard of it.
func TestGoodbyeBeforeALateSubscriptionIsALoss(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := slowPair(s)
		subscribe(t, nodes[0], "long")
		long := pubsub.Message{Channel: "long", Payload: strings.Repeat("x", 15<<20)}
		if _, err := bus(nodes[1]).PublishMany(context.Background(), slices.Repeat([]pubsub.Message{long}, 2)); err != nil {
			t.Fatal(err)
		}
		sub := subscribe(t, nodes[1], "news")
		publish(t, nodes[0], "news", "1", 0)
		s.Leave(nodes[0])
		expectSoon(t, sub, gap)
	})
}
