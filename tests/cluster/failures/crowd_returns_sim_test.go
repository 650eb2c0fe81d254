//go:build long

package failures

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Each member tells the node that it had dropped it, which makes a new table and voids the handoffs that have begun.
func TestSimReturnFromAPartitionDelaysHandoffs(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(smallCrowd)
		s.Settled()
		returning, rest := nodes[0], nodes[1:]
		s.Isolate(returning)
		s.Apart(rest)
		peers := node.Of(returning).Peers
		before := peers.Messages(protocol.Take)
		replaced := harness.TableReplaced(returning.Node)
		s.Net.Heal()
		select {
		case <-replaced:
		case <-time.After(time.Minute):
			s.T.Fatal("the node gets no new table")
		}
		synctest.Wait()
		if count := peers.Messages(protocol.Take) - before; count > 0 {
			s.Errorf("the first table has caused %d requests for a handoff, want none yet", count)
		}
		s.Agreed()
		if peers.Messages(protocol.Take) == before {
			s.Errorf("the node serves again without a handoff")
		}
	})
}

// A refusal may come from a firewall. So it must not end the wait for a member until all others were asked for a relay.
func TestSimRefusalEndsPatienceOnlyAfterARelaySearch(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Patience = time.Hour }
		nodes := s.Cluster(smallCrowd)
		s.Settled()
		paused, seeker, relays := nodes[0], nodes[1], nodes[2:]
		requests := func() int { return int(node.Of(seeker).Peers.Requests(codec.KindRelay)) }
		id := node.Of(paused).ID
		isAwaited := func() bool {
			return members.Query(node.Of(seeker).Members, func(r *roster.Roster) bool { return r.Losses.IsAwaited(id) })
		}
		paused.Freeze()
		defer paused.Thaw()
		s.Apart(nodes[1:])
		time.Sleep(4 * time.Second) // by then nobody lists the member, which would cause a search too

		before := requests()
		harness.Eventually(s.T, "a regular search, so that the next one is far off", func() bool { return requests() > before })
		time.Sleep(100 * time.Millisecond)
		if !isAwaited() {
			s.T.Fatal("the paused member is not awaited")
		}
		before = requests()
		s.Net.Split([]string{seeker.Host.Name()}, []string{paused.Host.Name()}, simnet.Refuse)
		harness.Eventually(s.T, "the refusal ends the wait", func() bool { return !isAwaited() })
		if count := requests() - before; count < len(relays) {
			s.Errorf("the wait has ended after %d requests for a relay, want %d", count, len(relays))
		}
	})
}

// Another member's report can begin the wait between two dials. Real events seldom hit that moment, so the test injects them.
func TestSimRefusalRespectsAWaitThatHasJustBegun(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(smallCrowd)
		s.Settled()
		seeker := node.Of(nodes[0])
		const id = protocol.Member(42)
		closedPort := s.Host().Addr() + harness.SimPort
		seeker.Members.Update(func(r *roster.Roster, now time.Duration) {
			rec := r.Self()
			rec.ID, rec.Name, rec.State = id, "silent", roster.Joining
			rec.Peer, rec.Gossip = closedPort, closedPort
			r.Heard(now, roster.FromGossip, rec)
			r.Detector.Suspected(id)
			r.Verified(now, id, false)
			r.StillRuns(id)      // starts the dials
			r.TakeSignOfLife(id) // which would cause a search too
		})
		synctest.Wait()
		isAwaited := func() bool {
			return members.Query(seeker.Members, func(r *roster.Roster) bool { return r.Losses.IsAwaited(id) })
		}
		if isAwaited() {
			s.T.Fatal("the member is awaited before the report")
		}

		before := seeker.Peers.Requests(codec.KindRelay)
		seeker.Members.Update(func(r *roster.Roster, now time.Duration) {
			r.OthersLost([]roster.Loss{{ID: id, At: now, WaitLeft: time.Minute}})
		})
		if !isAwaited() {
			s.T.Fatal("the member is not awaited after the report")
		}
		time.Sleep(200 * time.Millisecond) // between the first dial and the second
		if seeker.Peers.Requests(codec.KindRelay) == before {
			s.Errorf("the refusal has caused no request for a relay")
		}
	})
}
