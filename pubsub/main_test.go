package pubsub_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func simulate(t *testing.T, f func(t *testing.T, s *harness.Simulation)) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Quiet = true
		f(s.T, s)
	})
}

// startClient starts a client, which is no seed for later nodes.
func startClient(s *harness.Simulation, name string) *harness.SimNode {
	n := s.StartOn(s.Host(), name, s.Addrs(), func(c *cluster.Config) { c.Client = true })
	s.T.Cleanup(func() { _ = n.Close() })
	<-harness.Joined(n.Node)
	return n
}

func bus(n *harness.SimNode) *pubsub.Bus { return pubsub.Open(n.Node) }

func subscribe(t *testing.T, n *harness.SimNode, channels ...string) *pubsub.Subscription {
	t.Helper()
	sub, err := bus(n).Subscribe(context.Background(), channels...)
	if err != nil {
		t.Fatal(err)
	}
	return sub
}

func publish(t *testing.T, n *harness.SimNode, channel, payload string, receivers int) {
	t.Helper()
	if got, err := bus(n).Publish(context.Background(), channel, payload); got != receivers || err != nil {
		t.Fatalf("%s has published to %d receivers with the error %v, want %d", n.Name(), got, err, receivers)
	}
}

// A gap is one that is no doubt.
const gap, doubt, closed = "(gap)", "(doubt)", "(closed)"

// drain returns the payloads in a subscriber's buffer, and a word for each error.
func drain(sub *pubsub.Subscription) (got []string) {
	for {
		switch m, ok, err := sub.Poll(); {
		case !ok:
			return got
		case errors.Is(err, pubsub.ErrDoubt):
			got = append(got, doubt)
		case errors.Is(err, pubsub.ErrGap):
			got = append(got, gap)
		case err != nil:
			return append(got, closed)
		default:
			got = append(got, m.Payload)
		}
	}
}

func expect(t *testing.T, sub *pubsub.Subscription, want ...string) {
	t.Helper()
	synctest.Wait()
	if got := drain(sub); !slices.Equal(got, want) {
		t.Fatalf("the subscriber has got %.40q, want %.40q", got, want)
	}
}
