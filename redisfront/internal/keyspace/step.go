package keyspace

import (
	"hash/maphash"

	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// KeyHash stands for a key of one cache, within this process. The key itself may be a secret.
type KeyHash uint64

var keySeed = maphash.MakeSeed()

// KeyHash returns the hash of the step's key.
func (s *Step) KeyHash() KeyHash { return KeyHash(maphash.Comparable(keySeed, s.place)) }

// CacheName returns the cache of the step's key.
func (s *Step) CacheName() string { return s.space.Cache.Name() }

// MissedProtected reports whether the step has read a cache with KeepDeleted, and got a null or an empty collection.
func (s *Step) MissedProtected() bool {
	if !s.space.KeepDeleted || s.op.Access >= keyop.Overwrites || s.Err != nil {
		return false
	}
	switch s.Reply.Type {
	case resp.TypeNull, resp.TypeArray, resp.TypeMap, resp.TypeSet:
		return len(s.Reply.Items) == 0
	}
	return false
}
