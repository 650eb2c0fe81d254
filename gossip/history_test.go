package gossip

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A node without a History reads the packets that name it, and is
// accepted at a lost member's address.
func TestHistoryBesideNodesWithout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t)
		here, there, elsewhere := net.host(0), net.host(1), net.host(2)
		a := start(t, Config{ID: "a", Transport: here.open, History: new(History)})
		b := start(t, Config{ID: "b", Transport: there.open, Join: []string{a.Addr()}})
		meet(t, a, b)
		if err := a.SetMeta([]byte("news")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second) // packets bring it, long before the next exchange of state
		if got := string(b.Members()[0].Meta); got != "news" {
			t.Errorf("the other node has the metadata %q", got)
		}
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
		other := start(t, Config{ID: "other", Transport: elsewhere.open})
		heir := start(t, Config{ID: "heir", Transport: net.host(1).open, Join: []string{other.Addr()}})
		meet(t, a, other, heir)
	})
}

// However many processes come and go, a history keeps the oldest.
func TestHistoryKeepsOldest(t *testing.T) {
	var h History
	for run := range uint64(100) {
		h.merge(run+1, 100-run)
	}
	if got := h.list(); len(got) != maxRuns || got[0] != 1 || got[maxRuns-1] != maxRuns || !slices.IsSorted(got) {
		t.Errorf("it has %v", got)
	}
}

func TestAddressee(t *testing.T) {
	ping := append([]byte{msgPing}, "\x81\xa5SeqNo\x01"...)
	compound := slices.Concat([]byte{msgCompound, 2, 0, byte(len(ping)), 0, byte(len(ping))}, ping, ping)
	for _, packet := range [][]byte{ping, compound, append([]byte{msgCRC, 1, 2, 3, 4}, compound...)} {
		named := addressed(packet, "a")
		if err := checkPacket(named); err != nil || len(named) > len(packet)+addressedOverhead {
			t.Fatalf("%x becomes %x: %v", packet, named, err)
		}
		if forAnother(named, hashID("a")) || !forAnother(named, hashID("b")) || forAnother(packet, hashID("b")) {
			t.Errorf("%x is not for a alone, or %x is not for everybody", named, packet)
		}
	}
}
