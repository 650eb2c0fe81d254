package server

import (
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// maxListFor is how long one request looks for keys. A small cache beside a large one needs that
// limit, because the records of all caches share the slots.
const maxListFor = 50 * time.Millisecond

// onKeys answers a ListKeys of another member.
func (s *Server) onKeys(from protocol.Member, c *wire.Conn, r wire.Request) {
	s.serveSlow(from, c, r, func(_ protocol.Member, body []byte) ([]byte, error) {
		x, err := codec.DecodeListKeys(body)
		if err != nil {
			return nil, err
		}
		return codec.AppendKeysPiece(nil, s.ListKeys(x, s.timeFor(r))), nil
	})
}

// ListKeys lists keys as the owner of their slots. It stops when the piece is full, at a slot that it
// does not serve, or well before the caller's timeout. It locks one slot at a time. The keys share
// the memory of their entries.
func (s *Server) ListKeys(x codec.ListKeys, timeout time.Duration) codec.KeysPiece {
	p := codec.KeysPiece{Digest: s.Members.View().Table.Digest}
	p.Next = codec.EndPosition
	until, bytes := s.Clock.Uptime()+min(timeout/4, maxListFor), 0
	var refs []cache.Ref
	for i, slot := range x.Slots {
		if i > 0 && (len(p.Keys) >= x.Count || bytes >= codec.MaxPageBytes || s.Clock.Uptime() >= until) {
			p.Next = codec.SlotStart(slot)
			break
		}
		var served bool
		if refs, served = s.keysOf(refs[:0], x.Cache, slot); !served {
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

// keysOf appends the keys that a cache has in a slot. They count only if this node has served the slot
// all the while, and still has its authority afterwards, as in ReadMemory.
func (s *Server) keysOf(refs []cache.Ref, cacheName string, slot int) (_ []cache.Ref, served bool) {
	before := s.Slots.Serving(slot)
	if ns := s.Caches.Get(cacheName); ns != nil { // only now, because the name may have come with the slot
		refs = s.Store.AppendKeys(refs, slot, ns.Number)
	}
	return refs, before&1 == 1 && s.Slots.Serving(slot) == before && s.Authority.MayAnswer()
}
