//go:build long

package pubsub_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestPausedClientLearnsOfAMemberThatCameAndLeft(t *testing.T) {
	for pause := 1100 * time.Millisecond; pause <= 2*time.Second; pause += 300 * time.Millisecond {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *harness.Simulation) {
				bus(s.Cluster(2)[0])
				client := startClient(s, "c")
				sub := subscribe(t, client, "news")
				client.Freeze()
				end := time.Now().Add(pause)
				visitor := s.Join("visitor")
				publish(t, visitor, "news", "1", 0)
				s.Leave(visitor)
				if time.Now().After(end) {
					t.Fatal("the visit took longer than the pause")
				}
				time.Sleep(time.Until(end))
				client.Thaw()
				time.Sleep(time.Second)
				if got := drain(sub); len(got) == 0 || !slices.Contains(got, gap) && losses(sub) == 0 {
					t.Errorf("the subscriber has got %q, want a gap at once, and a loss", got)
				}
			})
		})
	}
}

// The visitor's RequestTimeout decides how long it waits for the client, and so how long the pause is.
func TestBrieflyPausedClientLearnsOfAVisitor(t *testing.T) {
	for _, timeout := range []time.Duration{100 * time.Millisecond, time.Second} {
		for _, phase := range []time.Duration{0, 170 * time.Millisecond, 340 * time.Millisecond} {
			simulate(t, func(t *testing.T, s *harness.Simulation) {
				bus(s.Cluster(2)[0])
				client := startClient(s, "c")
				sub := subscribe(t, client, "news")
				visit := func(name string, receivers int) {
					visitor := s.JoinWith(s.Host(), name, func(c *cluster.Config) { c.RequestTimeout = timeout })
					publish(t, visitor, "news", name, receivers)
					s.Leave(visitor)
				}
				visit("seen", 1)
				time.Sleep(3*time.Second + phase)
				expect(t, sub, "seen")

				client.Freeze()
				begun := time.Now()
				visit("unseen", 0)
				pause := time.Since(begun)
				client.Thaw()
				if count := losses(sub); count != 1 {
					t.Errorf("%d losses are reported after a pause of %v, want 1", count, pause)
				}
			})
		}
	}
}

// A client that has lost its only member cannot tell which of the two is away.
func TestCutOffClientLearnsOfAVisitor(t *testing.T) {
	for _, cut := range []simnet.Cut{simnet.Refuse, simnet.BlackHole} {
		simulate(t, func(t *testing.T, s *harness.Simulation) {
			member := s.Cluster(1)[0]
			bus(member)
			client := startClient(s, "c")
			sub := subscribe(t, client, "news")
			host := s.Host()
			s.Net.Split([]string{client.Host.Name()}, []string{member.Host.Name(), host.Name()}, cut)
			visitor := s.JoinWith(host, "visitor", func(c *cluster.Config) { c.RequestTimeout = 100 * time.Millisecond })
			publish(t, visitor, "news", "1", 0)
			s.Leave(visitor)
			time.Sleep(8 * time.Second)
			s.Net.Heal()
			if count := losses(sub); count != 1 {
				t.Errorf("cut %v: %d losses are reported, want 1", cut, count)
			}
		})
	}
}

// The first member to answer had no bus during the visit, so its answer must not count for the other.
func TestClientAsksEachMemberForVisitors(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(3)
		witness := nodes[0]
		bus(witness)
		client := startClient(s, "c")
		sub := subscribe(t, client, "news")
		client.Freeze()
		visitor := s.JoinWith(s.Host(), "visitor", func(c *cluster.Config) { c.RequestTimeout = 100 * time.Millisecond })
		publish(t, visitor, "news", "1", 0)
		s.Leave(visitor)
		witness.Freeze()
		s.Net.Split([]string{client.Host.Name()}, []string{witness.Host.Name()}, simnet.Refuse)
		client.Thaw()
		bus(nodes[1])
		time.Sleep(4 * time.Second)
		s.Net.Heal()
		witness.Thaw()
		if count := losses(sub); count != 1 {
			t.Errorf("%d losses are reported, want 1", count)
		}
	})
}

// A client asks only about the visitors that its present subscribers may have missed.
func TestVisitorBeforeASubscriptionIsNoLoss(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		bus(s.Cluster(2)[0])
		client := startClient(s, "c")
		subscribe(t, client, "news").Close() // no inquiry reaches back before the node's very first subscription
		client.Freeze()
		visitor := s.JoinWith(s.Host(), "visitor", func(c *cluster.Config) { c.RequestTimeout = 100 * time.Millisecond })
		publish(t, visitor, "news", "1", 0)
		s.Leave(visitor)
		time.Sleep(50 * time.Millisecond) // the client knows a member's clock only roughly
		client.Thaw()
		if count := losses(subscribe(t, client, "news")); count > 0 {
			t.Errorf("%d losses are reported from before the subscription", count)
		}
	})
}

// losses counts the gaps that would close a Redis connection, after all have had the time to come.
func losses(sub *pubsub.Subscription) (count int) {
	time.Sleep(time.Minute)
	for _, text := range drain(sub) {
		if text == gap {
			count++
		}
	}
	return count
}

func TestHangOfAnyLengthIsNoLossForTheOtherNode(t *testing.T) {
	for _, killed := range []bool{false, true} {
		simulate(t, func(t *testing.T, s *harness.Simulation) {
			nodes := s.Cluster(2)
			sub := subscribe(t, nodes[0], "news")
			publish(t, nodes[1], "news", "1", 1)
			nodes[1].Freeze()
			time.Sleep(3 * time.Second)
			expect(t, sub, "1", doubt)
			time.Sleep(3 * time.Minute)
			if killed {
				s.Kill(nodes[1])
				defer s.Cleanup(nodes[1])
			}
			nodes[1].Thaw()
			if lost := losses(sub); lost > 0 {
				t.Errorf("%d losses; killed: %v", lost, killed)
			}
		})
	}
}

func TestLeavingNodeCountsTheMessagesThatItDiscards(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(3)
		subscribe(t, nodes[1], "news")
		subscribe(t, nodes[2], "news")
		publisher := bus(nodes[0])
		publish(t, nodes[0], "news", "1", 2)
		cutOff(s, nodes[2])
		time.Sleep(8 * time.Second)
		send(t, nodes[0], "news", "2")
		s.Leave(nodes[0])
		if stats := publisher.Stats(); stats.Dropped != 1 {
			t.Errorf("%+v", stats)
		}
	})
}
