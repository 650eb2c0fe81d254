package redisfront

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/redis/layout"
	"github.com/peercache/peercache/internal/symptoms"
)

const (
	// matchesService is the service of Ask that lists the patterns which are known to have
	// matched a key. The answer is a JSON list of layout.Place.
	matchesService = "peercache/redis/matches"
	// matchWait is how long after the first write of a key outside the patterns the server warns of a pattern that has
	// matched no key. From then on it is also the interval between checks.
	matchWait = 10 * time.Second
	// matchPollIdle is the interval between checks for unmatched patterns while no key outside the patterns was written.
	// These checks let a restarted node learn of past matches from the other nodes, before those restart too.
	matchPollIdle = time.Minute
)

// matches detects patterns that have never matched a key on any node. Such a pattern may have the wrong prefix or
// database, which leaves the sessions in a database's default cache, without a reserve or KeepDeleted.
type matches struct {
	patterns     []*patternUse
	otherWritten atomic.Bool // a client of this server has written a key outside the patterns

	// Only the monitor's goroutine uses the fields below.
	sawOther  bool
	nextCheck time.Time
}

// patternUse records whether a pattern has ever matched a key, and hints at why it has not.
type patternUse struct {
	place   layout.Place
	matched atomic.Bool  // a key has matched the pattern on some node
	otherDB atomic.Int32 // 1 + another database in which a key with the prefix was written; 0 if there is none
	warned  atomic.Bool

	protected bool // the pattern has a memory reserve or KeepDeleted
}

func (m *matches) add(p *Pattern) *patternUse {
	use := &patternUse{place: p.place()}
	use.protected = p.KeepDeleted > 0 || p.reserve() > 0
	m.patterns = append(m.patterns, use)
	return use
}

// onKey returns the keyspace.Space.OnKey callback that records matches for a pattern, or for a database's default cache
// if use is nil. The callback runs for every command, so it writes a shared flag only when the flag changes.
func (m *matches) onKey(db int, use *patternUse) func(key []byte, writes bool) {
	takesAll := use == nil || use.place.Prefix == ""
	return func(key []byte, writes bool) {
		if use != nil && !use.matched.Load() {
			use.matched.Store(true)
		}
		if writes && takesAll {
			m.noteOther(db, key)
		}
	}
}

// noteOther records the write of a key that matches no prefix in its database. If the key has the prefix of an unmatched
// pattern, noteOther also remembers the database, as a hint for the warning.
func (m *matches) noteOther(db int, key []byte) {
	if !m.otherWritten.Load() {
		m.otherWritten.Store(true)
	}
	for _, use := range m.patterns {
		if use.matched.Load() || use.otherDB.Load() != 0 {
			continue
		}
		prefix := string(use.place.Prefix)
		if prefix != "" && len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix {
			use.otherDB.Store(int32(db) + 1)
		}
	}
}

// answer handles another node's matchesService request. It returns the patterns that are known to have matched a key.
func (m *matches) answer(context.Context, string) ([]byte, error) {
	var matched []layout.Place
	for _, use := range m.patterns {
		if use.matched.Load() {
			matched = append(matched, use.place)
		}
	}
	return json.Marshal(matched)
}

// unproven returns the patterns that are not yet known to have matched a key.
func (m *matches) unproven() []*patternUse {
	return slices.DeleteFunc(slices.Clone(m.patterns), func(use *patternUse) bool { return use.matched.Load() })
}

// checkMatches asks the cluster, if a check is due, whether the patterns without a match here have matched elsewhere.
// It logs a warning for each pattern that has matched nowhere although clients write other keys.
func (s *Server) checkMatches(ctx context.Context) {
	m := &s.matches
	if !m.sawOther && m.otherWritten.Load() {
		m.sawOther = true
		m.nextCheck = time.Now().Add(matchWait)
	}
	if time.Now().Before(m.nextCheck) {
		return
	}
	certain := s.learnMatches(ctx)
	m.nextCheck = time.Now().Add(matchPollIdle)
	if m.sawOther {
		m.nextCheck = time.Now().Add(matchWait)
	}
	for _, use := range m.patterns {
		switch matched := use.matched.Load(); {
		case matched && use.warned.Swap(false):
			s.o.Logger.Info("redisfront: a pattern has now matched a key", "pattern", use.place.Unquoted())
		case !matched && certain && m.sawOther && !use.warned.Swap(true):
			s.o.Logger.Warn("redisfront: a pattern has matched no key, although clients write other keys",
				"pattern", use.place.Unquoted(), "remedy", use.remedy())
		}
	}
}

// learnMatches marks the patterns that have matched on another node, or whose cache has keys. It reports
// whether all members have answered.
func (s *Server) learnMatches(ctx context.Context) (certain bool) {
	if len(s.matches.unproven()) == 0 {
		return true
	}
	answers, err := askListeners[[]layout.Place](ctx, s.node, matchesService, "")
	matched := slices.Concat(answers...)
	for _, use := range s.matches.patterns {
		if slices.Contains(matched, use.place) {
			use.matched.Store(true)
		}
	}
	return s.countMatches(ctx) == nil && err == nil
}

// countMatches marks a pattern as matched if its cache has keys. This finds matches that no running listener has seen,
// such as those from before a restart or from an import.
func (s *Server) countMatches(ctx context.Context) error {
	unproven := s.matches.unproven()
	var caches []string
	for _, use := range unproven {
		caches = append(caches, string(use.place.Cache))
	}
	counts, err := s.node.CountKeys(ctx, caches...)
	for i, count := range counts {
		if count.Keys > 0 {
			unproven[i].matched.Store(true)
		}
	}
	return err
}

// isUnmatched reports whether the server has warned that the pattern matches no key, and it still has matched none.
func (use *patternUse) isUnmatched() bool { return use.warned.Load() && !use.matched.Load() }

func (use *patternUse) remedy() string {
	if db := use.otherDB.Load() - 1; db >= 0 {
		return fmt.Sprintf("Clients write keys with this prefix to database %d, and the pattern is for database %d. "+
			"Give it db=%[1]d in -redis-cache on all nodes, which logs everybody out once.", db, use.place.DB)
	}
	return "Log in once. If this warning stays, compare the prefix and db= in -redis-cache with the keys that redis-cli --scan lists."
}

func (m *matches) unmatched() (list []symptoms.Unmatched) {
	for _, use := range m.patterns {
		if use.isUnmatched() {
			list = append(list, symptoms.Unmatched{Pattern: use.place.String(), Remedy: use.remedy(), OtherDB: use.otherDB.Load() != 0, Protected: use.protected})
		}
	}
	return list
}

// byCache reports for each pattern's cache whether the server has warned that the pattern matches no key, and it still
// has matched none. The result is Stats.Unmatched.
func (m *matches) byCache() map[string]bool {
	unmatched := make(map[string]bool, len(m.patterns))
	for _, use := range m.patterns {
		unmatched[string(use.place.Cache)] = use.isUnmatched()
	}
	return unmatched
}
