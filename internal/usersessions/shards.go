package usersessions

import (
	"hash/maphash"
	"sync"
)

// shards is into how many parts a store divides what it remembers of tokens. Each has a lock, so that reads
// of different sessions seldom share one.
const shards = 256

// tokenSeed never changes.
var tokenSeed = maphash.MakeSeed()

func hashOf(token string) uint64 { return maphash.String(tokenSeed, token) }

// paddedMutex shares no cache line with the one before it in an array.
type paddedMutex struct {
	_ [64]byte
	sync.Mutex
}
