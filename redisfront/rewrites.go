package redisfront

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/peercache/peercache/internal/symptoms"
	"github.com/peercache/peercache/redisfront/internal/keyspace"
)

const (
	// maxLateWrites dropped writes of one deleted key cause a warning. A few are normal, because a page may have several
	// requests that read the session before the logout. maxReuses is the lower threshold for writes by a client that
	// has just found the key missing, because such a client is reusing the session's ID.
	maxLateWrites, maxReuses = 10, 3
	// maxRewrittenKeys limits the number of deleted keys whose dropped writes are tracked.
	maxRewrittenKeys = 4096
)

// rewrites finds the deleted keys that clients write again and again. KeepDeleted drops these writes without
// an error, so a login that reuses the id of a destroyed session is lost.
type rewrites struct {
	caches map[string]*rewrittenCache // the caches with KeepDeleted, by name; the map never changes

	mu   sync.Mutex // guards keys, and the fields of the caches
	keys *simplelru.LRU[keyspace.KeyHash, droppedWrites]
}

// droppedWrites counts the writes of one key that KeepDeleted has dropped after one deletion.
type droppedWrites struct {
	first       time.Time
	all, reuses int
	isCounted   bool // renewals.Dropped has counted the key since this server last deleted it
}

type rewrittenCache struct {
	keepDeleted  time.Duration
	writes       uint64
	last, logged time.Time
	detail       string // extra text for the warning, if its cause is that most deletions are followed by a write

	renewals     renewals
	countedSince time.Time
	isSuspect    atomic.Bool // the local counts suggest lost logins, so checkRenewals must ask the other nodes
}

func newRewrites(patterns []Pattern) *rewrites {
	r := &rewrites{caches: make(map[string]*rewrittenCache)}
	r.keys, _ = simplelru.NewLRU[keyspace.KeyHash, droppedWrites](maxRewrittenKeys, nil) // NewLRU fails only for a size below 1
	for _, p := range patterns {
		if p.KeepDeleted > 0 {
			r.caches[p.Cache] = &rewrittenCache{keepDeleted: p.KeepDeleted}
		}
	}
	return r
}

// noteDropped counts a write that KeepDeleted has dropped.
func (c *conn) noteDropped(s *keyspace.Step) {
	c.counts.refusedDeleted.Add(1)
	key := s.KeyHash()
	reuses := key == c.lastMiss
	if reuses {
		c.lastMiss = 0
	}
	if c.rewrites.note(s.CacheName(), key, reuses, time.Now()) {
		c.o.Logger.Warn("redisfront: a deleted key is written again and again, and keep-deleted drops these writes, so a login may be lost",
			"cache", s.CacheName(), "client", c.label(), "remedy", symptoms.RewrittenRemedy)
	}
}

// note records a write that KeepDeleted has dropped, and reports whether the caller should log a warning. reuses says
// that the client had just found the key missing.
func (r *rewrites) note(cache string, key keyspace.KeyHash, reuses bool, now time.Time) (log bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.caches[cache]
	if c == nil {
		return false
	}
	dropped, _ := r.keys.Get(key)
	if now.Sub(dropped.first) > c.keepDeleted { // the counted writes belong to an earlier deletion, so start over
		dropped = droppedWrites{first: now}
	}
	dropped.all++
	if reuses {
		dropped.reuses++
	}
	if !dropped.isCounted {
		dropped.isCounted = true
		c.recentRenewals(now).Dropped++
		c.isSuspect.Store(c.renewals.areMost())
	}
	r.keys.Add(key, dropped)
	if dropped.all < maxLateWrites && dropped.reuses < maxReuses {
		return false
	}
	c.writes++
	return c.warn(now, "")
}

// noteDeletion counts a deletion in a cache with KeepDeleted.
func (r *rewrites) noteDeletion(cache string, key keyspace.KeyHash, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.caches[cache].recentRenewals(now).Deletions++
	if dropped, ok := r.keys.Get(key); ok {
		dropped.isCounted = false
		r.keys.Add(key, dropped)
	}
}

// warn makes the node's status warn of lost logins in this cache. It reports whether the caller should also log the
// warning, which is due once per symptoms.Kept.
func (c *rewrittenCache) warn(now time.Time, detail string) (log bool) {
	c.last, c.detail = now, detail
	if now.Sub(c.logged) < symptoms.Kept {
		return false
	}
	c.logged = now
	return true
}

func (r *rewrites) recent(now time.Time) (list []symptoms.Rewritten) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, c := range r.caches {
		if age := now.Sub(c.last); age < symptoms.Kept {
			list = append(list, symptoms.Rewritten{Cache: name, Age: age, Detail: c.detail})
		}
	}
	return list
}

// totals returns Stats.Rewritten: for each cache, the number of dropped writes that may be lost logins.
func (r *rewrites) totals() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	totals := make(map[string]uint64, len(r.caches))
	for name, c := range r.caches {
		totals[name] = c.writes
	}
	return totals
}
