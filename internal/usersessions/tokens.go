package usersessions

import (
	"hash/maphash"
	"sync"
	"time"
)

// maxTokens is how many tokens a generation has at most. That is about 10 MB.
const maxTokens = 400_000

// seen is what the requests of this process have done with a token.
type seen struct {
	misses int32 // how many have missed its session, and not stored it since
	held   bool  // one has found its session, or stored it
}

// tokens remembers the tokens that requests of this process may still hold. It forgets a token after
// its time, or after maxTokens others. It keeps 64 bits of each, so it takes no new token for a known one.
// A nil *tokens remembers nothing.
type tokens struct {
	keep time.Duration
	seed maphash.Seed

	mu                sync.Mutex // guards the fields below
	current, previous map[uint64]seen
	since             time.Time // when current was empty
}

func newTokens(keep time.Duration) *tokens {
	return &tokens{keep: keep, seed: maphash.MakeSeed(), current: make(map[uint64]seen)}
}

// note adds to what is known of a token, and returns what was known before.
func (t *tokens) note(token string, now time.Time, more seen) (before seen, known bool) {
	if t == nil {
		return before, false
	}
	hash := maphash.String(t.seed, token)
	t.mu.Lock()
	defer t.mu.Unlock()
	before, known = t.lookUp(hash)
	if now.Sub(t.since) >= t.keep || len(t.current) >= maxTokens {
		t.current, t.previous, t.since = make(map[uint64]seen), t.current, now
	}
	t.current[hash] = t.current[hash].with(more)
	return before, known
}

// of returns what is known of a token.
func (t *tokens) of(token string) (s seen) {
	if t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		s, _ = t.lookUp(maphash.String(t.seed, token))
	}
	return s
}

func (t *tokens) lookUp(hash uint64) (s seen, known bool) {
	current, inCurrent := t.current[hash]
	previous, inPrevious := t.previous[hash]
	return current.with(previous), inCurrent || inPrevious
}

func (s seen) with(more seen) seen {
	return seen{min(s.misses+more.misses, 1<<29), s.held || more.held} // the limit keeps a sum from overflowing
}

// filled takes back the oldest miss of a token.
func (t *tokens) filled(token string) {
	hash := maphash.String(t.seed, token)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, generation := range []map[uint64]seen{t.previous, t.current} {
		if s := generation[hash]; s.misses > 0 {
			generation[hash] = seen{s.misses - 1, s.held}
			return
		}
	}
}
