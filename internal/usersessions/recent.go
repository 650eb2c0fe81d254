package usersessions

import (
	"hash/maphash"
	"sync"
	"time"
)

// maxRecent is how many tokens a generation of Recent has at most. That is about 10 MB.
const maxRecent = 400_000

// Recent remembers the tokens that requests of this process may still hold. It forgets a token after
// its time, or after maxRecent others. It keeps 64 bits of each, so it takes no new token for a known one.
type Recent struct {
	keep time.Duration
	seed maphash.Seed

	mu                sync.Mutex     // guards the fields below
	current, previous map[uint64]int // how often a token was added and not removed
	since             time.Time      // when current was empty
}

// NewRecent returns a Recent that remembers a token for at least the time of keep.
func NewRecent(keep time.Duration) *Recent {
	return &Recent{keep: keep, seed: maphash.MakeSeed(), current: make(map[uint64]int)}
}

// Add remembers a token once more.
func (r *Recent) Add(token string, now time.Time) {
	hash := maphash.String(r.seed, token)
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.since) >= r.keep || len(r.current) >= maxRecent {
		r.current, r.previous, r.since = make(map[uint64]int), r.current, now
	}
	r.current[hash]++
}

// Has reports whether a token was added more often than removed.
func (r *Recent) Has(token string) bool {
	hash := maphash.String(r.seed, token)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current[hash] > 0 || r.previous[hash] > 0
}

// Remove takes back the oldest Add of a token.
func (r *Recent) Remove(token string) {
	hash := maphash.String(r.seed, token)
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := r.current
	if r.previous[hash] > 0 {
		counts = r.previous
	}
	if counts[hash]--; counts[hash] <= 0 {
		delete(counts, hash)
	}
}
