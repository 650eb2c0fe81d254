//go:build long

package listing_test

import (
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// listInParts asks a node for all slots, so many at a time, until it stalls.
func listInParts(n *harness.SimNode, table uint64, size int) (all codec.KeysPiece) {
	slots := make([]int, cache.Slots)
	for i := range slots {
		slots[i] = i
	}
	for part := range slices.Chunk(slots, size) {
		x := codec.ListKeys{Cache: n.Keep.Name(), From: codec.SlotStart(part[0]), Count: 1000, Slots: part, Table: table}
		p := node.Of(n).Server.ListKeys(x)
		all.Keys = append(all.Keys, p.Keys...)
		all.Next, all.Stalled = p.Next, p.Stalled
		if p.Stalled {
			break
		}
	}
	return all
}

// A request for many slots skips the empty ones. It must list the same keys as requests for few, and stall at the same slot.
func compareParts(s *harness.Simulation, n *harness.SimNode, when string, otherTable uint64) (stalled bool) {
	synctest.Wait()
	table := node.Of(n).Members.View().Table.MembersDigest + otherTable
	want := listInParts(n, table, 16)
	for _, size := range []int{cache.Slots / 4, cache.Slots} {
		if got := listInParts(n, table, size); !reflect.DeepEqual(got, want) {
			s.T.Fatalf("%s, %d slots at a time: got %+v, want %+v", when, size, got, want)
		}
	}
	return want.Stalled
}

func TestSimSkippingEmptySlotsChangesNoAnswer(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.FencedCluster(3)
		harness.FillCache(t, nodes[0].Keep, 10)
		s.BackedUp(1)
		n := nodes[0]
		if compareParts(s, n, "at rest", 0) || !compareParts(s, n, "with another table", 1) {
			s.T.Error("only another table must stall the listing")
		}

		before := node.Of(n).Members.View()
		s.Kill(nodes[2])
		<-before.Replaced
		for !compareParts(s, n, "before the takeover", 0) {
			<-node.Of(n).Members.View().Replaced
		}
		for compareParts(s, n, "during the takeover", 0) {
			time.Sleep(10 * time.Millisecond)
		}

		s.Isolate(n)
		for !compareParts(s, n, "until its quorum ends", 0) {
			time.Sleep(100 * time.Millisecond)
		}
	})
}

func TestSimSkippingEmptySlotsAwaitsSilentHolders(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(5)
		harness.FillCache(t, nodes[0].Keep, 10)
		s.BackedUp(1)
		for _, silent := range nodes[3:] {
			silent.Freeze()
			defer silent.Thaw()
		}
		stalled := false
		for range 40 {
			time.Sleep(250 * time.Millisecond)
			stalled = compareParts(s, nodes[0], "while an owner and its backup are silent", 0) || stalled
		}
		if !stalled {
			s.T.Error("the listing has never stalled")
		}
	})
}
