package server

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/protocol"
)

// ReadMemory reports whether this node may answer a read from its own memory.
func (s *Server) ReadMemory(ns *registry.Namespace, hash uint64, key string, hit *cache.Hit) bool {
	return s.Memory.Find(ns, hash, key, hit) != 0
}

// owned answers a read of another member without a near copy, if this node has the value as its owner or backup.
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

// missesAsBackup reports whether this node is sure, as a key's backup, that the key has no value.
func (s *Server) missesAsBackup(ns *registry.Namespace, key string) bool {
	return s.Memory.ReadCopy(ns.Ref(key), nil).Status == protocol.Missing
}
