package server

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/registry"
	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// ReadMemory looks a key up in this node's own memory. An entry that it owns counts while it
// serves the slot, and a near copy while its lease runs. No lock of the slot is needed: Serving
// changes whenever the node begins or stops serving it. So the same number before and after means
// that the node served it in between.
//
// hit is zero before. It means nothing if the result is false.
func (s *Server) ReadMemory(ns *registry.Namespace, hash uint64, key string, hit *cache.Hit) bool {
	slot := ring.SlotOf(hash)
	before := s.Slots.Serving(slot)
	if before&1 == 1 { // odd: served here
		if !s.Store.Get(cache.Owned, hash, ns.Number, key, hit) || s.Slots.Serving(slot) != before {
			return false
		}
	} else if s.NearTTL <= 0 || !s.Store.Get(cache.Near, hash, ns.Number, key, hit) {
		return false
	}
	if hit.At == 0 { // the store did not need the time
		hit.At = s.Clock.Uptime()
	}
	return s.Authority.MayAnswerAt(hit.At)
}

// owned answers a read of another member that wants no near copy, if the value is here.
func (s *Server) owned(ns *registry.Namespace, key string, a *protocol.Answer) bool {
	gen := s.Caches.Of(ns.Number) // before the entry is read, so it is not newer than that
	var hit cache.Hit
	if !s.ReadMemory(ns, ns.Hasher.Hash(key), key, &hit) || hit.Kind != cache.Owned {
		return false
	}
	*a = protocol.Answer{
		Status: protocol.Found, Value: hit.Value, Version: hit.Version, Count: gen.Count, Generation: gen,
	}
	if hit.Expires != 0 {
		a.Left = max(hit.Expires-hit.At, 1)
	}
	return true
}
