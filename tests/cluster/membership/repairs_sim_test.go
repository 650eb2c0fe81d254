//go:build long

package membership

import (
	"cmp"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// TestSimRepairCosts logs what each change of one member costs a cluster of -nodes. No entry may be lost, and the
// messages of a return must not grow with the cluster. The requests for relays go on after a crash, and count for -for.
func TestSimRepairCosts(t *testing.T) {
	if cache.Slots < 4096 {
		t.Skip("its counts need all slots")
	}
	const (
		entries        = 10_000 // so that nine of ten slots have one
		mostForAReturn = 40_000
		warmFor        = 3 * time.Second // a member is no witness of a hang until it has run on time for a while
	)
	count := max(cmp.Or(*harness.Nodes, 12), 8)
	harness.Simulate(t, cmp.Or(*harness.Seed, 1), simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(count)
		paused, leaver, crashed, readers := nodes[0], nodes[1], nodes[2], nodes[3:]
		defer paused.Close() // in case that the test ends during the pause
		defer paused.Thaw()
		s.Fill(entries)
		s.BackedUp(1)
		time.Sleep(warmFor)

		t.Log("| nodes | event | slots' messages | requests for relays | served and backed up, ms | last message, ms | counted for, s |")
		for i, event := range []struct {
			name    string
			atLeast time.Duration
			cause   func()
		}{
			{"hang", 4 * time.Second, func() {
				s.Drop(paused)
				paused.Freeze()
			}},
			{"return", 0, func() {
				s.Use(paused)
				paused.Thaw()
			}},
			{"join", 0, func() { s.Join("joiner") }},
			{"leave", 0, func() { s.Leave(leaver) }},
			{"crash", cmp.Or(*harness.For, 6*time.Second), func() { s.Kill(crashed) }},
		} {
			r := measureRepair(s, event.atLeast, event.cause, nodes)
			t.Logf("| %d | %s | %d | %d | %v | %v | %.1f |",
				count, event.name, r.messages, r.relays, ms(r.whole), ms(r.lastMessage), r.countedFor.Seconds())
			if event.name == "return" && r.messages > mostForAReturn {
				s.Errorf("the return took %d of the slots' messages, want at most %d", r.messages, mostForAReturn)
			}
			// Each event has its own reader, because near copies would hide a loss.
			if lost := s.Lost(readers[i], entries); lost > 0 {
				s.Errorf("%d of %d entries are lost after the %s", lost, entries, event.name)
			}
		}
	})
}

// repair is what an event has cost. Its times count from the event.
type repair struct {
	messages, relays uint64
	whole            time.Duration // all members first had one table, and each slot was served and backed up
	lastMessage      time.Duration // of any slot, but not before whole
	countedFor       time.Duration
}

// measureRepair causes an event, and counts until the cluster is whole and its slots are quiet.
// The founders count even while they are no members.
func measureRepair(s *harness.Simulation, atLeast time.Duration, cause func(), founders []*harness.SimNode) (r repair) {
	const quietFor = 1500 * time.Millisecond
	// Each event begins at the same point between two beats, so that the times of two versions compare.
	time.Sleep(time.Second - time.Since(s.Start)%time.Second)
	messagesBefore, relaysBefore := countSent(append(s.All(), founders...))
	began := time.Now()
	cause()
	s.Agreed()
	s.BackedUp(1)
	r.whole = time.Since(began)

	senders := append(s.All(), founders...)
	harness.Eventually(s.T, "the slots are quiet", func() bool {
		if messages, _ := countSent(senders); messages-messagesBefore > r.messages {
			r.messages = messages - messagesBefore
			r.lastMessage = time.Since(began)
		}
		return time.Since(began) >= r.lastMessage+quietFor
	})
	time.Sleep(atLeast - time.Since(began))
	s.Agreed()
	s.BackedUp(1)
	messages, relays := countSent(senders)
	r.messages = messages - messagesBefore
	r.relays = relays - relaysBefore
	r.countedFor = time.Since(began)
	return r
}

// countSent sums up the slots' messages and the requests for relays. A node that is listed twice counts once.
// Stats has these counters too, but is too slow to poll.
func countSent(nodes []*harness.SimNode) (messages, relays uint64) {
	counted := make(map[*harness.SimNode]bool)
	for _, n := range nodes {
		if counted[n] {
			continue
		}
		counted[n] = true
		peers := node.Of(n).Peers
		for kind := range protocol.Kinds {
			messages += peers.Messages(kind)
		}
		relays += peers.Requests(codec.KindRelay)
	}
	return messages, relays
}
