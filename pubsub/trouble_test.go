package pubsub_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

// took returns how much virtual time f takes.
func took(f func()) time.Duration {
	start := time.Now()
	f()
	return time.Since(start)
}

var longest = strings.Repeat("x", pubsub.MaxPayload)

func TestShortPauseHoldsUpOneCallAndLosesNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(3)
		healthy, paused := subscribe(t, nodes[1], "news"), subscribe(t, nodes[2], "news")
		publish(t, nodes[0], "news", "1", 2)
		nodes[2].Freeze()
		first := took(func() { publish(t, nodes[0], "news", "2", 2) })
		second := took(func() { publish(t, nodes[0], "news", "3", 2) })
		if first != 500*time.Millisecond || second > 10*time.Millisecond {
			t.Errorf("the calls took %v and %v", first, second)
		}
		expect(t, healthy, "1", "2", "3")
		nodes[2].Thaw()
		time.Sleep(time.Second)
		expect(t, paused, "1", "2", "3")
	})
}

func TestOvertakenMessageIsFollowedByADoubt(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(3)
		sub, other := subscribe(t, nodes[2], "news"), subscribe(t, nodes[2], "other")
		s.Net.SetLink(nodes[0].Host.Name(), nodes[2].Host.Name(), simnet.Link{Latency: 600 * time.Millisecond})
		bus(nodes[0])
		time.Sleep(3 * time.Second) // no frame of this link has been fast
		publish(t, nodes[1], "other", "0", 1)
		publish(t, nodes[0], "news", "1", 1)
		publish(t, nodes[1], "news", "2", 1)
		time.Sleep(time.Second)
		expect(t, sub, "2", "1", doubt)
		expect(t, other, "0")
	})
}

func TestSilentMemberIsAGapAndFailsCounts(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		subscribe(t, nodes[1], "news")
		publish(t, nodes[0], "news", "", 1)
		nodes[1].Freeze()
		var counting sync.WaitGroup
		counting.Go(func() {
			if _, err := bus(nodes[0]).Subscribers(context.Background(), "news"); !errors.Is(err, cluster.ErrUnavailable) {
				t.Errorf("counting: %v", err)
			}
		})
		var sub *pubsub.Subscription
		if d := took(func() { sub = subscribe(t, nodes[0], "late") }); d != harness.RequestTimeout {
			t.Errorf("Subscribe took %v", d)
		}
		counting.Wait()
		expect(t, sub, doubt)
		nodes[1].Thaw()
		time.Sleep(time.Second)
		expect(t, sub)
	})
}

// readAll reads in the background. The result ends that when nothing more comes, and says what was read.
func readAll(sub *pubsub.Subscription) func() (messages, gaps int) {
	var reading sync.WaitGroup
	var messages, gaps int
	reading.Go(func() {
		for _, err := range sub.Messages() {
			if time.Sleep(time.Millisecond); err != nil {
				gaps++
			} else {
				messages++
			}
		}
	})
	return func() (int, int) {
		time.Sleep(time.Second)
		sub.Close()
		reading.Wait()
		return messages, gaps
	}
}

// The subscriber catches up in each single wait, so only the allowance ends the waits.
func TestSlowSubscriberDoesNotSetThePace(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		node := s.Cluster(1)[0]
		received := readAll(subscribe(t, node, "news"))
		d := took(func() {
			for range 5000 {
				publish(t, node, "news", longest[:64<<10], 1)
			}
		})
		if _, gaps := received(); gaps == 0 || d < 500*time.Millisecond || d > 600*time.Millisecond {
			t.Errorf("%d gaps, and the publisher took %v", gaps, d)
		}
	})
}

func TestSubscribeAfterAPauseWaitsAndHasNoGap(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		node := s.Cluster(1)[0]
		node.Freeze()
		time.Sleep(1500 * time.Millisecond)
		time.AfterFunc(100*time.Millisecond, node.Thaw)
		sub := subscribe(t, node, "news")
		publish(t, node, "news", "1", 1)
		expect(t, sub, "1")
	})
}
