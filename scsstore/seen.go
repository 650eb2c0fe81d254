package scsstore

import (
	"hash/maphash"
	"sync"
	"time"
)

const (
	// seenFor is how long a token is remembered at least. It is the maximum of Options.KeepDeleted,
	// which is longer than any request.
	seenFor = 10 * time.Minute
	// seenAtLeast is how many other tokens must follow too before a token is forgotten.
	seenAtLeast = 100_000

	filterBits   = 1 << 23 // 1 MiB
	bitsPerToken = 6
)

// seen remembers the tokens that requests of this process may hold. It has two Bloom filters, so its
// size is fixed. Too many tokens never push one out early. They only make a new token look like a
// known one more often, and the Commit of that token fails at worst.
type seen struct {
	seed maphash.Seed

	mu                sync.Mutex // guards the fields below
	current, previous filter
	since             time.Time // when current was empty
	count             int       // of the tokens in current
}

func newSeen(now time.Time) *seen {
	return &seen{seed: maphash.MakeSeed(), current: make(filter, filterBits/64), previous: make(filter, filterBits/64), since: now}
}

// add remembers a token, and reports whether it may have been seen before.
func (s *seen) add(token string, now time.Time) (known bool) {
	hash := maphash.String(s.seed, token)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.count >= seenAtLeast && now.Sub(s.since) >= seenFor {
		clear(s.previous)
		s.current, s.previous, s.since, s.count = s.previous, s.current, now, 0
	}
	if s.current.has(hash) {
		return true
	}
	s.current.add(hash)
	s.count++
	return s.previous.has(hash)
}

// filter is a Bloom filter.
type filter []uint64

// bit returns where the i-th bit of a hash is, by double hashing.
func bit(hash, i uint64) (word, mask uint64) {
	at := (hash + i*(hash>>32|1)) % filterBits
	return at / 64, 1 << (at % 64)
}

func (f filter) add(hash uint64) {
	for i := range uint64(bitsPerToken) {
		word, mask := bit(hash, i)
		f[word] |= mask
	}
}

func (f filter) has(hash uint64) bool {
	for i := range uint64(bitsPerToken) {
		if word, mask := bit(hash, i); f[word]&mask == 0 {
			return false
		}
	}
	return true
}
