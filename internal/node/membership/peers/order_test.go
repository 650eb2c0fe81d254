//go:build long

package peers

import (
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/simnet"
)

// wantOrder checks that entries of these kinds arrive, and in this order.
func wantOrder(t *testing.T, send func(*side), want ...byte) {
	withPair(t, nil, func(t *testing.T, _ *simnet.Network, low, high *side) {
		meet(low, high)
		low.replicate(largeValue) // opens the lane
		time.Sleep(time.Second)
		send(low)
		time.Sleep(time.Second)
		high.mu.Lock()
		defer high.mu.Unlock()
		if got := high.entries[1:]; !slices.Equal(got, want) {
			t.Errorf("entries of the kinds %v arrive, want %v", got, want)
		}
	})
}

func TestGrantFollowsTheClears(t *testing.T) {
	wantOrder(t, func(s *side) { s.send(protocol.Grant) }, codec.EntryClears, byte(protocol.Grant))
}

func TestSyncWithALargeValueFollowsTheClears(t *testing.T) {
	wantOrder(t, func(s *side) {
		m := protocol.Message{Kind: protocol.Sync, Content: []protocol.Item{{Value: make([]byte, largeValue)}}}
		s.Send([]protocol.Envelope{{To: s.other.cfg.ID, Message: m}})
	}, codec.EntryClears, byte(protocol.Sync))
}

func TestLeasesFollowTheClears(t *testing.T) {
	lease := func(b []byte) []byte { return codec.AppendEntry(b, codec.EntryLease, codec.Lease{}) }
	wantOrder(t, func(s *side) {
		s.peer().QueueAfterClears(lease)
		s.peer().Queue(lease)
	}, codec.EntryClears, codec.EntryLease, codec.EntryLease)
}

// The copy on the lane overtakes the records.
func TestOneCopyOfAPingFollowsTheRecord(t *testing.T) {
	withPair(t, nil, func(t *testing.T, network *simnet.Network, low, high *side) {
		meet(low, high)
		network.SetUplink("n1", slowUplink)
		low.flood()
		low.ping()
		time.Sleep(4 * time.Second)
		const ping, record = codec.EntryPing, codec.EntryState
		high.wantEntries(t, ping, record, record, record, record, ping)
	})
}
