package members

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/peers"
	"github.com/peercache/peercache/internal/protocol"
)

// A node that leaves waits until every member has settled: it serves and backs up all
// that the table gives it. The leaving node's own slots are not enough. Another slot's
// copies may have been granted to a taker that was killed, and the leaving node may be
// the only backup that knows that this taker never served. Without that word the
// copies would be dropped.

// othersSettled asks every member of the table whether it has settled.
func (m *Members) othersSettled(ctx context.Context) bool {
	v := m.View()
	var others []*peers.Peer
	for _, id := range v.Table.Members {
		if id == m.ID {
			continue
		}
		p := m.Peers.Get(id)
		if p == nil {
			return false
		}
		others = append(others, p)
	}
	digest := binary.BigEndian.AppendUint64(nil, v.Table.Digest)
	return m.Peers.FirstToSay(ctx, false, others, codec.KindSettled, digest, tellFor) == nil
}

// OnSettled answers whether this node has settled with the table of that digest.
func (m *Members) OnSettled(_ protocol.Member, body []byte) ([]byte, error) {
	d := codec.NewDecoder(body)
	digest := d.Uint64()
	m.mu.Lock() // no slot is between two tables
	defer m.mu.Unlock()
	return peers.Say(m.View().Table.Digest == digest && m.complete()), d.Err()
}

// complete reports whether this node serves and backs up all that its table gives it. The caller
// holds mu.
func (m *Members) complete() bool {
	safe := 0
	for range m.Slots.Safe() {
		safe++
	}
	return safe == m.View().Owned && m.Slots.Lost() == 0
}

// BackedUp counts the slots that are served here and whose backups have all of
// them and can be reached.
func (m *Members) BackedUp(v *View) int {
	there := make([]bool, len(v.Holders))
	for i, h := range v.Holders {
		there[i] = h.Peer == nil || h.Peer.Connected()
	}
	count := 0
	for slot := range m.Slots.Safe() {
		if !slices.ContainsFunc(v.Ring.Holders(slot), func(h uint16) bool { return !there[h] }) {
			count++
		}
	}
	return max(count-m.Slots.Lost(), 0)
}
