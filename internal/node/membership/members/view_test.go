//go:build long

package members

import (
	"testing"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
)

func TestRoutingAllocatesNothing(t *testing.T) {
	v := newView(1, &roster.Table{Names: map[string]protocol.Member{"a": 1}}, &ring.Recent{}, nil)
	h := ring.NewHasher("sessions")
	key := "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
	if n := testing.AllocsPerRun(100, func() {
		if v.Owner(ring.SlotOf(h.Hash(key))) == nil {
			t.Fatal("no owner")
		}
	}); n != 0 {
		t.Errorf("routing a key allocates %v times", n)
	}
}

// When all nodes leave together, the last table has no owners.
func TestReadsAreReportedToNobodyWithoutOwners(t *testing.T) {
	var bl BackupLeases
	bl.NoteCopyRead(1)
	if lists := bl.read.byHolder(newView(1, new(roster.Table), &ring.Recent{}, nil)); len(lists) > 0 {
		t.Errorf("the reads go to %d members", len(lists))
	}
}

func TestReadsAreReportedBesideAHotterKey(t *testing.T) {
	v := newView(1, &roster.Table{Names: map[string]protocol.Member{"a": 1}}, &ring.Recent{}, nil)
	hot, cold := uint64(1), uint64(2)
	for ring.Mix(cold)%codec.MaxRead != ring.Mix(hot)%codec.MaxRead {
		cold++
	}
	var bl BackupLeases
	for range 3 {
		bl.NoteCopyRead(hot)
		bl.NoteCopyRead(cold)
		if len(bl.read.byHolder(v)[1]) == 2 {
			return
		}
	}
	t.Error("the colder key is never reported")
}

func BenchmarkRouteKey(b *testing.B) {
	members := make(map[string]protocol.Member)
	for i, name := range []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"} {
		members[name] = protocol.Member(i + 1)
	}
	v := newView(1, &roster.Table{Names: members}, &ring.Recent{}, func(protocol.Member) *peers.Peer { return nil })
	h := ring.NewHasher("sessions")
	key := "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
	b.ReportAllocs()
	for b.Loop() {
		v.Owner(ring.SlotOf(h.Hash(key)))
	}
}
