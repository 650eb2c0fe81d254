// Package ends remembers which sessions were ended while a member was missing.
//
// A session store ends a user's sessions by listing the keys with a tag and deleting them. That listing cannot find a
// session that only a missing member has, whether that member is behind a partition, paused, or late in restoring its
// snapshot. So every member that answers the listing keeps a Record. Records reach a member before any handoff response
// or sync, and a slot's new owner deletes the sessions that they cover (protocol/ended.go).
package ends

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"

	"github.com/cespare/xxhash/v2"
)

// MaxSpared is how many sessions a Record can exempt from being ended.
const MaxSpared = 8

// Scope says which sessions a Record is about.
type Scope struct {
	Tag  uint64 // the hash of the user's tag, or the result of Untagged
	Only uint64 // if not 0, just the session whose ID has this ShortID
}

// Record says that the sessions of a scope have ended, unless they were stored after a version.
type Record struct {
	Scope
	Version uint64
	Spared  []Spared // the sessions that are exempt; the slice is shared, so it must not be modified
}

// Spared is a session that was exempt when the user's other sessions were last ended.
type Spared struct {
	Hash    uint64 // the hash of the session's key
	EndedAt uint64 // the version of an earlier logout that did not exempt the session, or 0
}

// endedAt returns the version up to which r ends the session whose key has that hash.
func (r *Record) endedAt(hash uint64) uint64 {
	for _, s := range r.Spared {
		if s.Hash == hash {
			return min(s.EndedAt, r.Version)
		}
	}
	return r.Version
}

// union merges two records of the same scope. The result ends every session that a or b ends.
func union(a, b Record) Record {
	if b.Version > a.Version {
		a, b = b, a
	}
	both := Record{Scope: a.Scope, Version: a.Version}
	for _, s := range a.Spared {
		s.EndedAt = max(s.EndedAt, b.endedAt(s.Hash))
		if s.EndedAt < both.Version {
			both.Spared = append(both.Spared, s)
		}
	}
	return both
}

// Untagged returns the pseudo-tag by which a Scope selects the values of a cache that have no tag.
func Untagged(cacheName string) uint64 { return xxhash.Sum64String("untagged " + cacheName) }

const idBytes = 16

// ID returns a name for the session with this key that is safe to show. It differs from the plain
// SHA-256 of the key, which some applications use as a key too.
func ID(key string) string {
	sum := sha256.Sum256([]byte("peercache session ID\x00" + key))
	return hex.EncodeToString(sum[:idBytes])
}

// ShortID returns the Scope.Only of an ID, or 0 if no session can have that ID.
func ShortID(id string) uint64 {
	b, err := hex.DecodeString(id)
	if err != nil || len(b) != idBytes {
		return 0
	}
	return max(binary.BigEndian.Uint64(b), 1)
}
