package usersessions

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"
)

// maxTokens is how many tokens are recorded before a new generation of the table begins. They take about 10 MB.
const maxTokens = 400_000

// seen is what the requests of this process have done with a token.
type seen struct {
	misses int32 // how many requests have missed the session and not stored it since
	held   bool  // some request has found the session, or stored it
}

// tokens remembers the tokens that requests of this process may still hold. It keeps a token for at least the time keep,
// or until maxTokens others have followed. It stores 64-bit hashes, so a new token is practically never mistaken for a
// known one. A nil *tokens remembers nothing.
type tokens struct {
	keep  time.Duration
	live  atomic.Pointer[generations]
	locks [shards]paddedMutex // each guards its shard of all generations
}

// generations holds the two tables of tokens. Tokens expire when a new table displaces the previous one. For that the
// whole struct is replaced, so its fields never change.
type generations struct {
	current, previous *generation
	since             time.Time // when current was started
}

type generation struct {
	shards [shards]map[uint64]seen // by the token's hash; a shard is nil while it is empty
	count  atomic.Int64            // the number of tokens in all shards
}

func newTokens(keep time.Duration) *tokens {
	t := &tokens{keep: keep}
	t.live.Store(&generations{current: new(generation), previous: new(generation)})
	return t
}

// lock locks the shard of a token.
func (t *tokens) lock(token string) (hash uint64, mu *paddedMutex) {
	hash = maphash.String(tokenSeed, token)
	mu = &t.locks[hash%shards]
	mu.Lock()
	return hash, mu
}

// note adds to what is known of a token, and reports whether anything was known before.
func (t *tokens) note(token string, now time.Time, more seen) (known bool) {
	if t == nil {
		return false
	}
	hash, mu := t.lock(token)
	defer mu.Unlock()
	_, known = t.live.Load().lookUp(hash)
	t.generationAt(now).add(hash, more)
	return known
}

// hold records that a request has the session of a token. Every session read calls it, so the usual case is one map
// lookup and no write.
func (t *tokens) hold(token string, now time.Time) {
	if t == nil {
		return
	}
	hash, mu := t.lock(token)
	defer mu.Unlock()
	g := t.generationAt(now)
	if !g.shards[hash%shards][hash].held {
		g.add(hash, seen{held: true})
	}
}

// generationAt returns the current generation. It first begins a new one if that is due.
func (t *tokens) generationAt(now time.Time) *generation {
	live := t.live.Load()
	if now.Sub(live.since) >= t.keep || live.current.count.Load() >= maxTokens {
		// The swap fails if a goroutine that holds another shard's lock has already begun the new generation.
		t.live.CompareAndSwap(live, &generations{new(generation), live.current, now})
	}
	return t.live.Load().current
}

func (g *generation) add(hash uint64, more seen) {
	shard := g.shards[hash%shards]
	if shard == nil {
		shard = make(map[uint64]seen)
		g.shards[hash%shards] = shard
	}
	before, known := shard[hash]
	if !known {
		g.count.Add(1)
	}
	shard[hash] = before.with(more)
}

// of returns what is known of a token.
func (t *tokens) of(token string) (s seen) {
	if t != nil {
		hash, mu := t.lock(token)
		defer mu.Unlock()
		s, _ = t.live.Load().lookUp(hash)
	}
	return s
}

func (g *generations) lookUp(hash uint64) (s seen, known bool) {
	current, inCurrent := g.current.shards[hash%shards][hash]
	previous, inPrevious := g.previous.shards[hash%shards][hash]
	return current.with(previous), inCurrent || inPrevious
}

func (s seen) with(more seen) seen {
	return seen{min(s.misses+more.misses, 1<<29), s.held || more.held} // the limit keeps a sum from overflowing
}

// filled records that a request which missed a session has now stored it, by decrementing the token's count of misses.
func (t *tokens) filled(token string) {
	hash, mu := t.lock(token)
	defer mu.Unlock()
	live := t.live.Load()
	for _, g := range []*generation{live.previous, live.current} {
		shard := g.shards[hash%shards]
		if s := shard[hash]; s.misses > 0 {
			shard[hash] = seen{s.misses - 1, s.held}
			return
		}
	}
}

// shards is the number of shards in the table of tokens. Each has its own lock, so that reads of different sessions
// seldom contend.
const shards = 256

// tokenSeed seeds the hashes of tokens. It is constant for the life of the process.
var tokenSeed = maphash.MakeSeed()

// paddedMutex is a mutex with padding that prevents false sharing in an array.
type paddedMutex struct {
	_ [64]byte
	sync.Mutex
}
