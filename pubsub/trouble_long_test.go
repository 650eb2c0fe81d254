//go:build long

package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestFloodLeavesRoomForTheCache(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		t, nodes := s.T, s.Cluster(2)
		received := readAll(subscribe(t, nodes[1], "up"))
		back := readAll(subscribe(t, nodes[0], "down"))
		var flood sync.WaitGroup
		for range 24 {
			flood.Go(func() { _, _ = bus(nodes[0]).Publish(context.Background(), "up", longest) })
			flood.Go(func() { _, _ = bus(nodes[1]).Publish(context.Background(), "down", longest) })
		}
		for i := range 10 {
			d := took(func() {
				if err := nodes[i%2].Keep.Set(context.Background(), fmt.Sprint(i), []byte("v")); err != nil {
					t.Error(err)
				}
			})
			if d > 80*time.Millisecond {
				t.Errorf("a Set took %v", d)
			}
		}
		flood.Wait()
		for _, r := range []func() (int, int){received, back} {
			if messages, gaps := r(); messages != 24 || gaps != 0 {
				t.Errorf("%d messages and %d gaps", messages, gaps)
			}
		}
	})
}

func TestSlowSubscriberGetsAGapAndHoldsUpNobody(t *testing.T) {
	for publisher := range 2 {
		simulate(t, func(t *testing.T, s *harness.Simulation) {
			nodes := s.Cluster(2)
			stuck, received := subscribe(t, nodes[0], "news"), readAll(subscribe(t, nodes[0], "news"))
			d := took(func() {
				for range 40 {
					publish(t, nodes[publisher], "news", longest, 2)
				}
			})
			if messages, gaps := received(); messages != 40 || gaps != 0 || d > 400*time.Millisecond {
				t.Errorf("%d messages and %d gaps in %v", messages, gaps, d)
			}
			if got := drain(stuck); got[0] != gap || len(got) > 16 || slices.Contains(got[1:], gap) {
				t.Errorf("the slow subscriber has %.8q", got)
			}
			if stats := bus(nodes[0]).Stats(); stats.Overflows != 2 {
				t.Errorf("%+v", stats)
			}
		})
	}
}

func TestNodeWithoutQuorumDoesNotPublish(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Fence = 2 }
		nodes := []*harness.SimNode{s.StartOn(s.Host(), "n1", nil, nil)}
		s.Use(nodes[0])
		nodes = append(nodes, s.Join("n2"), s.Join("n3"))
		s.Agreed()
		publish(t, nodes[2], "news", "", 0)
		s.Isolate(nodes[2])
		time.Sleep(20 * time.Second)
		if d := took(func() { expect(t, subscribe(t, nodes[2], "news"), doubt) }); d > harness.RequestTimeout {
			t.Errorf("Subscribe took %v", d)
		}
		if _, err := bus(nodes[2]).Publish(context.Background(), "news", ""); !errors.Is(err, cluster.ErrUnavailable) {
			t.Errorf("publishing: %v", err)
		}
	})
}

// The cluster closes a relayed connection a minute after it has replaced it.
func TestLinkLeavesARelayWhenTheWayIsOpen(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(3)
		sub := subscribe(t, nodes[0], "news")
		publish(t, nodes[1], "news", "1", 1)
		s.Net.Split([]string{nodes[0].Host.Name()}, []string{nodes[1].Host.Name()}, simnet.BlackHole)
		time.Sleep(8 * time.Second)
		publish(t, nodes[1], "news", "relayed", 1)
		s.Net.Heal()
		time.Sleep(8 * time.Second)
		expect(t, sub, "1", doubt, "relayed", doubt)
		s.Leave(nodes[2])
		time.Sleep(time.Second)
		publish(t, nodes[1], "news", "direct", 1)
		expect(t, sub, "direct")
	})
}

func TestUnreadMessageDoesNotKeepTheOthersOfItsCall(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		sub, client := subscribe(t, s.Cluster(1)[0], "news"), startClient(s, "c")
		const calls = 40
		before := harness.Heap()
		for range calls {
			messages := []pubsub.Message{{Channel: "news", Payload: "short"}, {Channel: "other", Payload: longest}}
			if _, err := bus(client).PublishMany(context.Background(), messages); err != nil {
				t.Fatal(err)
			}
		}
		if kept := harness.Heap() - before; kept > pubsub.MaxBuffer {
			t.Errorf("%d short messages keep %d bytes", calls, kept)
		}
		expect(t, sub, slices.Repeat([]string{"short"}, calls)...)
	})
}

// After a reset both members dial, and a link may begin on the connection that they do not share.
func TestLinkOutlivesTheMoveToASharedConnection(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		sub := subscribe(t, nodes[0], "news")
		publish(t, nodes[1], "news", "first", 1)
		expect(t, sub, "first")
		a, b := nodes[0].Host.Name(), nodes[1].Host.Name()
		for _, late := range [][2]string{{a, b}, {b, a}} {
			s.Net.ResetStreams(a, b)
			s.Net.Cut(late[0], late[1], simnet.Refuse)
			time.Sleep(20 * time.Millisecond)
			s.Net.Heal()
			time.Sleep(20 * time.Millisecond)
			publish(t, nodes[1], "news", "linked", 1)
			time.Sleep(3 * time.Minute)
			publish(t, nodes[1], "news", "later", 1)
			expect(t, sub, doubt, "linked", "later")
		}
	})
}
