package protocol

import "github.com/peercache/peercache/cache"

// Basis is what a reader has learnt of a key. A write that depends on it is refused if the key
// may have changed since.
type Basis struct {
	Entry  uint64 // the version of the value that was read; 0: there was none
	Newest uint64 // no write of the key had a higher version, and no invalidation of a tag; 0: not known
	// These are for a key without a value.
	Count uint64 // the cache's generation
	Owner Member // the node that answered
	Taken uint64 // the take by which it had become the owner
}

// missing answers a read of a key without a value. Later writes of the key have higher
// versions than the answer. So do the writes and loads in flight, which are not visible yet.
func (s *Slot) missing(g *Get, e *cache.Entry) Answer {
	newest := max(s.shared.Clock.Now(), s.newest(e))
	if k := s.keys.get(g.Ref); k != nil {
		if k.write != nil && k.write.versioned() {
			newest = min(newest, k.write.entry.Version-1)
		}
		for _, l := range k.loads {
			if l.version != 0 {
				newest = min(newest, l.version-1)
			}
		}
	}
	return Answer{
		Call: g.Call, Status: Missing, Version: newest, Taken: s.taken, Generation: s.shared.Generations.Of(g.Ref.Cache),
		Certain: isDeletion(e),
	}
}

// isDeletion reports whether an entry is the tombstone of a Delete.
func isDeletion(e *cache.Entry) bool { return e.Tombstone && !e.Negative && e.RaisesFloor }

// Missing answers a read of a key in a cache that this node has never heard of.
func (s *Slot) Missing(ref cache.Ref) Answer { return s.missing(&Get{Ref: ref}, &cache.Entry{}) }

// newest returns the highest version that a key may ever have had on this node. The caller must
// read the entry e first, so that an entry evicted in between counts as forgotten.
func (s *Slot) newest(e *cache.Entry) uint64 {
	return max(e.Version, s.shared.Memory.Forgotten(s.num))
}

// refusal returns why a write must not take effect, or 0. No other write of the key is in flight. A
// write that depends on a miss needs the same owner, take and generation as the miss. The slot must
// also have forgotten nothing newer, because that may have been a value of this key.
func (s *Slot) refusal(c *WriteCall) Status {
	if !c.Depends && !c.Present && c.Keep == 0 && c.Op <= OpDelete && c.Stamp.Version == 0 {
		return 0
	}
	sh := s.shared
	e, ok := sh.Memory.Peek(c.Ref, cache.Owned)
	found := ok && !e.Tombstone
	cleared := sh.Generations.Of(c.Ref.Cache).Count
	switch {
	case c.Op == OpTouch && !found:
		return Missing
	case c.Op == OpAdd && !fits(&e, c.Delta):
		return OutOfRange
	case c.Stamp.Version != 0 && s.mayRepeat(c, &e):
		return Changed
	case c.Present && !found:
		return Missing
	case c.Present: // it cannot undo a deletion
		return 0
	case !c.Depends:
	case c.On.Entry != 0:
		if !found || e.Version != c.On.Entry || c.On.Newest != 0 && s.invalidated(c) {
			return Changed
		}
		return 0
	case found:
		return Changed
	case c.On != (Basis{}):
		if c.On.Owner != sh.Self || c.On.Taken != s.taken || c.On.Count != cleared || s.newest(&e) > c.On.Newest || s.invalidated(c) {
			return Changed
		}
		return 0
	}
	if c.Keep > 0 && c.Op != OpDelete && c.Op != OpTouch {
		if refused, _ := s.deleted(c); refused {
			return Deleted
		}
	}
	return 0
}

// explain adds to a refusal what the owner knows of its cause.
func (s *Slot) explain(c *WriteCall, a *Answer) {
	e, ok := s.shared.Memory.Peek(c.Ref, cache.Owned)
	switch {
	case a.Status == Deleted:
		_, a.Certain = s.deleted(c)
	case a.Status == Missing && c.Present:
		refused, certain := s.deleted(c)
		a.InDoubt = c.Keep > 0 && refused && !certain
		a.Certain = isDeletion(&e) && !a.InDoubt
	case a.Status == Changed && c.Absent() && c.Stamp.Version != 0: // the value may be that of an earlier attempt
		a.Certain = ok && !e.Tombstone && !s.mayRepeat(c, &e)
	}
}

// invalidated reports whether a tag of a new value was invalidated since the read that the write
// depends on.
func (s *Slot) invalidated(c *WriteCall) bool {
	return s.shared.Memory.InvalidatedIn(c.Ref.Cache, c.Tags, c.On.Newest+1)
}
