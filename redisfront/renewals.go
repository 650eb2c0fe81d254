package redisfront

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/symptoms"
)

// An application that renews a session by DEL and SET loses each login to KeepDeleted, without ever writing a key twice.
// It can be recognized because most of its deletions are followed by a dropped write. In an application whose dropped
// writes are only late saves after a logout, only some deletions are.

const (
	// renewalsService is the service of Ask that takes a cache's name, and returns the listener's renewals
	// counts for that cache as JSON.
	renewalsService = "peercache/redis/renewals"
	// minRenewals is how many deletions and dropped writes a warning about lost logins needs, to rule out chance.
	minRenewals = 10
)

// renewals counts a cache's deletions, and the first write that KeepDeleted dropped after each deletion. A listener
// counts only the commands that it has served, so a deletion and its dropped write may be counted by different ones.
type renewals struct {
	Deletions int `json:"deletions"`
	Dropped   int `json:"dropped"`
}

func (r renewals) areMost() bool { return 2*r.Dropped > r.Deletions }

// recentRenewals returns the cache's counts of deletions and dropped writes in the current time window. Windows are
// aligned to the clock, so they restart on all nodes at once. The caller holds rewrites.mu.
func (c *rewrittenCache) recentRenewals(now time.Time) *renewals {
	if start := now.Truncate(symptoms.Kept); !start.Equal(c.countedSince) {
		c.renewals, c.countedSince = renewals{}, start
	}
	return &c.renewals
}

func (r *rewrites) renewalsOf(cache string) (counts renewals) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.caches[cache]; c != nil {
		counts = *c.recentRenewals(time.Now())
	}
	return counts
}

// answer handles another node's renewalsService request. It returns a cache's counts of deletions and dropped writes.
func (r *rewrites) answer(_ context.Context, cache string) ([]byte, error) {
	return json.Marshal(r.renewalsOf(cache))
}

// checkRenewals warns of lost logins if most deletions in a cache are followed by a dropped write. For each cache where
// this server's own counts suggest so, it adds those of all listeners, because a DEL and its SET may reach different ones.
func (s *Server) checkRenewals(ctx context.Context) {
	for cache, c := range s.rewrites.caches {
		if !c.isSuspect.Swap(false) {
			continue
		}
		all := s.rewrites.renewalsOf(cache)
		answers, err := askListeners[renewals](ctx, s.node, renewalsService, cache)
		if err != nil { // retry later, because the member that did not answer may have seen most of the deletions
			c.isSuspect.Store(true)
			continue
		}
		for _, counts := range answers {
			all.Deletions += counts.Deletions
			all.Dropped += counts.Dropped
		}
		if min(all.Deletions, all.Dropped) < minRenewals || !all.areMost() {
			continue
		}
		detail := fmt.Sprintf("Most deletions are followed by a dropped write: %d such writes for %d deletions.", all.Dropped, all.Deletions)
		s.rewrites.mu.Lock()
		log := c.warn(time.Now(), detail)
		s.rewrites.mu.Unlock()
		if log {
			s.o.Logger.Warn("redisfront: most deletions are followed by a write that keep-deleted drops, so logins may be lost",
				"cache", cache, "deletions", all.Deletions, "dropped", all.Dropped, "remedy", symptoms.RewrittenRemedy)
		}
	}
}
