package server

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// maxExamined is how many entries one request looks at before it stops. A small cache beside a large one
// needs that limit, because all caches share the slots. A limit in time would make a busy node stop
// early, and the caller would then ask all owners again.
const maxExamined = 1 << 17

// onKeys answers a ListKeys of another member.
func (s *Server) onKeys(from protocol.Member, c *wire.Conn, r wire.Request) {
	s.serveSlow(from, c, r, func(_ protocol.Member, body []byte) ([]byte, error) {
		x, err := codec.DecodeListKeys(body)
		if err != nil {
			return nil, err
		}
		return codec.AppendKeysPiece(nil, s.ListKeys(x)), nil
	})
}

// ListKeys lists keys as the owner of their slots. It stops when the piece is full, at a slot that it
// does not serve, or after maxExamined entries. It locks one slot at a time. The keys share
// the memory of their entries.
func (s *Server) ListKeys(x codec.ListKeys) codec.KeysPiece {
	p := codec.KeysPiece{Digest: s.Members.View().Table.Digest}
	p.Next = codec.EndPosition
	bytes, examined := 0, 0
	var refs []cache.Ref
	for _, slot := range x.Slots {
		if len(p.Keys) >= x.Count || bytes >= codec.MaxPageBytes || examined >= maxExamined {
			p.Next = codec.SlotStart(slot)
			break
		}
		// As in ReadMemory, the keys count only if this node has served the slot all the while, and
		// still has its authority afterwards. The cache's name may have come with the slot.
		before, work := s.Slots.Serving(slot), 0
		if ns := s.Caches.Get(x.Cache); ns != nil {
			refs, work = s.Store.AppendKeys(refs[:0], slot, ns.Number)
		}
		if examined += work; before&1 == 0 || s.Slots.Serving(slot) != before || !s.Authority.MayAnswer() {
			p.Next, p.Stalled = max(codec.SlotStart(slot), x.From), true
			break
		}
		for _, ref := range refs {
			if at := codec.PositionOf(ref.Hash); at >= x.From {
				p.Keys, bytes = append(p.Keys, codec.ListedKey{At: at, Key: ref.Key}), bytes+len(ref.Key)
			}
		}
	}
	p.Cut(x.Count) // changes nothing if the piece is stalled, because then it is not full
	return p
}
