//go:build long

package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

// absences take a node away, and return what brings it back.
var absences = map[string]func(*harness.Simulation, *harness.SimNode) func(){
	"is paused": func(_ *harness.Simulation, n *harness.SimNode) func() {
		n.Freeze()
		return n.Thaw
	},
	"is cut off": cutOff,
}

func cutOff(s *harness.Simulation, n *harness.SimNode) (heal func()) {
	return partition(s, n, simnet.BlackHole)
}

func partition(s *harness.Simulation, n *harness.SimNode, how simnet.Cut) (heal func()) {
	name := n.Host.Name()
	s.Net.Split([]string{name}, slices.DeleteFunc(s.Net.Hosts(), func(h string) bool { return h == name }), how)
	return s.Net.Heal
}

// send publishes to however many receivers.
func send(t *testing.T, n *harness.SimNode, channel, payload string) {
	t.Helper()
	if _, err := bus(n).Publish(context.Background(), channel, payload); err != nil {
		t.Fatal(err)
	}
}

// expectSoon is expect for a subscriber whose node is coming back. It passes over doubts.
func expectSoon(t *testing.T, sub *pubsub.Subscription, want ...string) {
	t.Helper()
	time.Sleep(10 * time.Second)
	if got := slices.DeleteFunc(drain(sub), func(text string) bool { return text == doubt }); !slices.Equal(got, want) {
		t.Fatalf("the subscriber has got %.20q, want %.20q", got, want)
	}
}

func TestAbsenceDelaysMessagesAndOneCall(t *testing.T) {
	for absence, goAway := range absences {
		for _, length := range []time.Duration{2500 * time.Millisecond, 4 * time.Second, 20 * time.Second} {
			t.Run(fmt.Sprint("a node ", absence, " for ", length), func(t *testing.T) {
				simulate(t, func(t *testing.T, s *harness.Simulation) {
					nodes := s.Cluster(2)
					sub, want := subscribe(t, nodes[1], "news"), []string{"first"}
					publish(t, nodes[0], "news", "first", 1)
					time.AfterFunc(length, goAway(s, nodes[1]))
					var waited time.Duration
					for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
						want = append(want, fmt.Sprint(len(want)))
						waited += took(func() { send(t, nodes[0], "news", want[len(want)-1]) })
					}
					if kept := bus(nodes[0]).Stats().Kept; waited != 500*time.Millisecond || kept == 0 && length > 3*time.Second {
						t.Errorf("the calls took %v together, and %d bytes are kept", waited, kept)
					}
					expectSoon(t, sub, want...)
					if stats := bus(nodes[0]).Stats(); stats.Kept > 0 || stats.Dropped > 0 {
						t.Errorf("%+v", stats)
					}
				})
			})
		}
	}
}

func TestSubscriptionsChangeDuringAPartition(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		sub := subscribe(t, nodes[1], "old", "ended")
		publish(t, nodes[0], "old", "linked", 1)
		expect(t, sub, "linked")
		heal := cutOff(s, nodes[1])
		sub.Remove("ended")
		for i := range 2 { // before and after the failover
			name := fmt.Sprint("new", i)
			send(t, nodes[0], name, "too early")
			time.Sleep(time.Second)
			if err := sub.Add(context.Background(), name); err != nil {
				t.Fatal(err)
			}
			for _, channel := range []string{name, "old", "ended", "other", name} {
				send(t, nodes[0], channel, channel)
			}
			time.Sleep(6 * time.Second)
		}
		heal()
		expectSoon(t, sub, "new0", "old", "new0", "too early", "new1", "old", "new1") // the history is sent from the first new subscription on
	})
}

func TestNewBusPublishesWhileAMemberIsSilent(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		sub := subscribe(t, nodes[1], "news")
		nodes[1].Freeze()
		publish(t, nodes[0], "news", "1", 0)
		nodes[1].Thaw()
		expectSoon(t, sub, "1")
	})
}

func TestOnlyWhatIsOlderThanTheBoundIsLost(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		sub, quiet := subscribe(t, nodes[1], "news"), subscribe(t, nodes[1], "quiet")
		publish(t, nodes[0], "news", "1", 1)
		publish(t, nodes[0], "quiet", "1", 1)
		heal := cutOff(s, nodes[1])
		send(t, nodes[0], "news", "2")
		time.Sleep(40 * time.Second)
		send(t, nodes[0], "news", "3")
		if stats := bus(nodes[0]).Stats(); stats.Kept > 0 || stats.Dropped != 1 {
			t.Errorf("%+v", stats)
		}
		heal()
		expectSoon(t, sub, "1", gap, "3")
		expectSoon(t, quiet, "1")
	})
}

func TestFloodForAHangingNodeIsBounded(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		sub := subscribe(t, nodes[1], "news")
		publish(t, nodes[0], "news", "1", 1)
		nodes[1].Freeze()
		for range 40 {
			send(t, nodes[0], "news", longest)
			time.Sleep(time.Millisecond)
			if stats := bus(nodes[0]).Stats(); stats.Kept > 32<<20 || stats.History > 4<<20 {
				t.Fatalf("%+v", stats)
			}
		}
		nodes[1].Thaw()
		expectSoon(t, sub, "1", longest, gap, longest, longest, longest) // the first was in flight, and the others are the history
	})
}

func TestFloodForOthersPushesNoMessageOut(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		sub := subscribe(t, nodes[1], "news")
		publish(t, nodes[0], "news", "1", 1)
		heal := cutOff(s, nodes[1])
		send(t, nodes[0], "news", "2")
		for range 40 {
			send(t, nodes[0], "other", longest)
		}
		time.Sleep(5 * time.Second)
		heal()
		expectSoon(t, sub, "1", "2")
	})
}

// Each of the members has a subscriber of one channel, so the client might prefer them in turn.
func TestMessagesOfAClientKeepTheirOrderDuringAPause(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		subscribe(t, nodes[0], "0")
		subscribe(t, nodes[1], "1")
		publisher, paused := startClient(s, "c1"), startClient(s, "c2")
		sub := subscribe(t, paused, "0", "1")
		paused.Freeze()
		time.Sleep(4 * time.Second)
		want := []string{"a", "b", "c", "d"}
		for i, payload := range want {
			send(t, publisher, fmt.Sprint(i%2), payload)
		}
		paused.Thaw()
		expectSoon(t, sub, want...)
	})
}

func TestLateSubscriberAloneLosesWhatHasLeftTheHistory(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		early := subscribe(t, nodes[1], "early")
		publish(t, nodes[0], "early", "1", 1)
		time.Sleep(time.Second)
		heal := cutOff(s, nodes[1])
		late := subscribe(t, nodes[1], "late")
		send(t, nodes[0], "early", "2")
		send(t, nodes[0], "late", "2")
		for range 5 {
			send(t, nodes[0], "other", longest)
		}
		heal()
		expectSoon(t, early, "1", "2")
		expectSoon(t, late, gap)
	})
}

// Otherwise the message could follow later ones that the client has published through another member.
func TestMemberRefusesWhatItsClientHasGivenUp(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		member, client := s.Cluster(1)[0], startClient(s, "c")
		sub := subscribe(t, member, "news")
		publish(t, client, "news", "1", 1)
		member.Freeze()
		if _, err := bus(client).Publish(context.Background(), "news", "2"); !errors.Is(err, cluster.ErrUnavailable) {
			t.Errorf("publishing: %v", err)
		}
		member.Thaw()
		time.Sleep(time.Second)
		publish(t, client, "news", "3", 1)
		if received := bus(member).Stats().Received; received != 3 {
			t.Errorf("the member has received %d messages", received)
		}
		expectSoon(t, sub, "1", "3")
	})
}
