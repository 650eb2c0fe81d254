package protocol

import (
	"time"

	"github.com/peercache/peercache/cache"
)

// prepare combines a write with those behind it, and gives it its version and its entry. It fails if the clock has no version.
func (s *writer) prepare(k *key, w *write, now time.Duration) bool {
	old, _ := s.shared.Memory.PeekWithoutValue(w.call.Ref, cache.Owned)
	s.noteReplaced(old.Version)
	count, buries := s.combinable(k)
	version, ok := s.version(w, &old, buries, now)
	if !ok {
		return false
	}
	s.combine(k, count) // from here on w.call is the last of the combined calls
	if buries {
		w.buried = burial{old.Version, old.Expires}
	}
	s.execute(k, w, &old, version, now)
	return true
}

// version returns a version above the key's last one, all that the slot has forgotten, and every version in a message.
// If the write buries a Delete, old becomes its tombstone, with a version in between.
func (s *writer) version(w *write, old *cache.Entry, buries bool, now time.Duration) (uint64, bool) {
	sh, c := s.shared, &w.call
	version, ok := sh.Clock.Next(s.history.newest(old))
	if ok && buries {
		*old = s.history.entryOf(&WriteCall{Op: OpDelete}, old, version, 0, now)
		version, ok = sh.Clock.Next(version)
	}
	if !ok || !sh.mayWrite() {
		return 0, false
	}
	if sh.MarksLoads && (w.storesNothing() || c.refreshes || c.Op == OpTouch && ByLoader(old.Version)) {
		version += loaderRemainder
		sh.Clock.Observe(version)
	}
	if c.Op == OpTouch && c.KeepsAge {
		version = touched(old.Version)
		sh.Clock.Observe(version)
	}
	return version, true
}

// execute works out the write's entry, and the value for its caller.
func (s *writer) execute(k *key, w *write, old *cache.Entry, version uint64, now time.Duration) {
	c := &w.call
	generation := s.shared.Generations.Of(c.Ref.Cache).Count
	if c.Op > OpDelete { // it keeps something of old, which a clear may have removed meanwhile
		*old, _ = s.shared.Memory.Peek(c.Ref, cache.Owned)
	}
	if c.Op == OpAdd {
		s.join(k, w, old)
	}
	if c.edited {
		s.joinEdits(k, w, old, now)
	}
	if c.Op == OpDelete && c.Reports {
		w.value = report(hasValue(old))
		if s.history.isUnknown(old) {
			w.value[0] = unknownReport
		}
	}
	w.entry = s.history.entryOf(c, old, version, generation, now)
}

func hasValue(e *cache.Entry) bool { return e.Version != 0 && !e.Tombstone }

// entryOf returns the entry with which a write replaces the old one. A Delete sets RaisesFloor, which
// distinguishes its tombstone from that of a cleared entry.
func (s *history) entryOf(c *WriteCall, old *cache.Entry, version, generation uint64, now time.Duration) cache.Entry {
	e := cache.Entry{
		Kind:       cache.Owned,
		Version:    version,
		Generation: generation,
		Value:      c.Value,
		Tags:       s.withLoginTag(c, old),
		Expires:    until(c.TTL, now),
	}
	if c.Bounded {
		e.Expires = c.ends
	}
	switch has := hasValue(old); {
	case c.Op == OpDelete && c.Expires && c.refreshes && !s.outdatesMiss(c.Ref, c.Tags, c.If.Read.Newest+1): // the miss is remembered for TTL
		e.Tombstone, e.Negative, e.Value, e.Tags = true, true, nil, c.Tags
		e.Expires = max(now+c.TTL, 1)
	case c.Op == OpDelete && c.Expires:
		e.Tombstone, e.Negative, e.Value, e.Tags = true, true, nil, nil
		e.Expires = max(now, 1)
	case c.Op == OpDelete:
		e.Tombstone, e.Value, e.Tags = true, nil, nil
		e.Expires = max(now+s.shared.Tombstone, old.Expires)
	case c.Op == OpTouch:
		e.Value, e.Tags = old.Value, old.Tags
		if c.Bounded && old.Expires != 0 {
			e.Expires = min(e.Expires, old.Expires)
		}
	case c.Op == OpAdd && has:
		e.Expires, e.Tags = old.Expires, old.Tags
	case c.KeepsExpiry && has:
		e.Expires = old.Expires
	}
	if c.Bounded && e.Expires != 0 && e.Expires <= now+AtOnce { // a backup would serve it for an instant
		e.Tombstone, e.Negative, e.Value, e.Tags = true, true, nil, nil
		e.Expires = max(now, 1)
	}
	e.Pinned = c.Pinned || c.Op > OpDelete && old.Pinned
	e.RaisesFloor = c.Op == OpDelete || outlives(old, &e)
	e.AfterDelete = c.overrulesKeep() && s.afterDelete(c.Ref, c.Keep)
	return e
}

// report returns the value of the answer to a Delete that reports.
func report(removed bool) []byte {
	if removed {
		return []byte{1}
	}
	return []byte{0}
}

// Removed reports whether a Delete has removed a value. known is false if the answer does not say.
func (a *Answer) Removed() (removed, known bool) {
	known = a.Status == Written && len(a.Value) > 0
	return known && a.Value[0] == 1, known
}

// outlives reports whether the replaced entry, or one that it had replaced, could have
// outlived the new one. Another lineage may still have it. So when the new entry ends, the
// slot's floor must keep the old one out.
func outlives(old, e *cache.Entry) bool {
	return e.Expires != 0 && old.Version != 0 && (old.RaisesFloor || old.Expires == 0 || old.Expires > e.Expires)
}
