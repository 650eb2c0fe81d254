package protocol

import (
	"time"

	"github.com/peercache/peercache/cache"
)

// SetAtOnce does all that Write would do for a plain Set that has to wait for nobody, and returns its
// version. For any other write it does nothing, and returns 0.
func (s *writer) SetAtOnce(c *WriteCall, now time.Duration) uint64 {
	if c.Op != OpSet || !c.plain() || c.Offer.Version != 0 {
		return 0
	}
	if !s.alone(now) || s.keys.get(c.Ref) != nil {
		return 0
	}
	sh := s.shared
	old, _ := sh.Memory.PeekWithoutValue(c.Ref, cache.Owned)
	version, ok := sh.Clock.Next(s.history.newest(&old))
	if !ok || !sh.mayWrite() {
		return 0
	}
	s.history.put(c.Ref, s.history.entryOf(c, &old, version, sh.Generations.Of(c.Ref.Cache).Count, now))
	return version
}

// alone reports whether this node serves the slot, and no other member has or gets a copy of it, apart from
// near copies that this node has lent.
func (s *writer) alone(now time.Duration) bool {
	if !s.server.Safe() || len(s.backups) > 0 || len(s.server.stagers) > 0 {
		return false
	}
	lent := s.lender.oldLeasesEnd > now && (len(s.table.Reach) > 1 || s.shared.Fenced)
	return !lent && s.shared.readUntil(s.lender.former, nil) <= now
}
