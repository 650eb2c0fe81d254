package pubsub_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// The member "old" poses as one of v0.3.0. make upgrade exchanges messages with the real program.

func TestOlderMemberDropsAnOvertakenMessage(t *testing.T) {
	slow.Test(t)
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		old := s.JoinWith(s.Host(), "old", posingAsV030)
		sub := subscribe(t, nodes[0], "news")
		publish(t, old, "news", "0", 1) // from frames that come in time, the subscriber's node learns the sender's clock
		s.Net.SetLink(old.Host.Name(), nodes[0].Host.Name(), sim.Link{Latency: 800 * time.Millisecond})
		publish(t, old, "news", "1", 1)
		publish(t, nodes[1], "news", "2", 1)
		time.Sleep(time.Second)
		expect(t, sub, "0", "2", gap)
	})
}

func TestLinkToAnOlderMemberDoesNotResume(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		node, old := s.Cluster(1)[0], s.JoinWith(s.Host(), "old", posingAsV030)
		here, there := subscribe(t, node, "up"), subscribe(t, old, "down")
		publish(t, old, "up", "1", 1)
		publish(t, node, "down", "1", 1)
		heal := cutOff(s, old)
		time.Sleep(8 * time.Second)
		expect(t, here, "1", gap)
		expect(t, there, "1", gap)
		publish(t, old, "up", "2", 0)
		publish(t, node, "down", "2", 0)
		heal()
		expectSoon(t, here, gap)
		expectSoon(t, there, gap)
		publish(t, node, "down", "3", 1)
		expect(t, there, "3")
	})
}

func TestSilentOlderMemberIsALossForANewSubscription(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		node, old := s.Cluster(1)[0], s.JoinWith(s.Host(), "old", posingAsV030)
		subscribe(t, old, "news")
		publish(t, node, "news", "", 1)
		old.Freeze()
		sub := subscribe(t, node, "late")
		expect(t, sub, gap)
		old.Thaw()
		time.Sleep(time.Second)
		expect(t, sub, gap) // the member may have published until now
	})
}

// The silent member believes that the publisher has no bus, so it would report no gap.
func TestNewBusFailsWhileAnOlderMemberIsSilent(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		node, old := s.Cluster(1)[0], s.JoinWith(s.Host(), "old", posingAsV030)
		sub := subscribe(t, old, "news")
		old.Freeze()
		if _, err := bus(node).Publish(context.Background(), "news", "1"); !errors.Is(err, cluster.ErrUnavailable) {
			t.Errorf("publishing: %v", err)
		}
		old.Thaw()
		time.Sleep(time.Second)
		publish(t, node, "news", "2", 1)
		expect(t, sub, gap, "2")
	})
}
