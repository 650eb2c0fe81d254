package cache

// Get finds a live value that is owned or near, and counts as its use. On a hit it fills in
// the caller's hit, which must be zero; on a miss the hit stays zero. Tombstones and staged entries are misses.
//
// Get does not allocate, unless the entry is cold: then it takes a lock and copies the value. Entries only become
// cold when they and their decoded values take about two fifths of the budget, and one that is read often becomes hot
// again. From then on, a miss takes the lock too.
//
// This is the cost of a local hit, so it is written for speed. A hot hit takes no lock, and
// usually writes nothing. It reads the clock only if the entry can end. The slow
// cases are in getLocked. The fields of the hit are set one by one: the processor cannot
// forward several small stores to the larger load of a copy.
//
// Get never returns an entry that was gone before the call. Put, Drop and the others change
// the index before they return, and Get loads the index after it began. It loads the
// generation after the record.
func (s *Store) Get(kind Kind, hash uint64, cacheNumber uint32, key string, hit *Hit) bool {
	if kind > Near {
		return false
	}
	r, f := s.index[kind].Load().find(s.probe(hash), hash, cacheNumber, key)
	if r == nil {
		return s.hadCold[kind].Load() && s.getLocked(kind, &Ref{Hash: hash, Cache: cacheNumber, Key: key}, hit)
	}
	c := &s.caches[cacheNumber/pageLen].Load()[cacheNumber%pageLen] // as caches.of, but a cache with a record has its page
	live := r.flags&^(flagRaisesFloor|flagTagged|flagAfterDelete|flagPinned|flagLarge) == uint8(kind) && r.generation >= c.generation.Load()
	if live && r.flags&flagTagged != 0 {
		live = !s.InvalidatedIn(cacheNumber, r.tags(), r.version)
	}
	if live && (r.expires != 0 || kind == Near) {
		hit.At = s.clock()
		live = hit.At < r.until() || s.extends(r, hit.At)
	}
	if !live {
		hit.At = 0
		if kind == Near { // it may get a new lease
			return false
		}
		return s.getLocked(Owned, &Ref{Hash: hash, Cache: cacheNumber, Key: key}, hit)
	}
	if !r.hasBothMarks() { // usually it has: avoid a write to memory that others read
		r.touch()
	}
	hit.Value = r.bytes()
	hit.Version = r.version
	hit.Kind = kind
	hit.Expires = r.expires
	if kind == Near {
		hit.LeaseEnd, _ = r.leaseEnd()
	}
	if f != nil {
		if hit.Decoded = f.decoded; !f.used.Load() {
			f.used.Store(true)
		}
	}
	return true
}

// getLocked is Get with the shard locked. It finds cold records too, and removes an owned one that has ended.
//
//go:noinline
func (s *Store) getLocked(kind Kind, ref *Ref, hit *Hit) bool {
	sh := s.lock(ref.Hash)
	defer sh.unlock()
	r := sh.use(kind, ref)
	if r == nil {
		return false
	}
	*hit = Hit{Value: sh.valueOf(r), Version: r.version, Kind: kind, Expires: r.expires}
	if r.expires != 0 || kind == Near {
		hit.At = sh.now() // as when it was found live
	}
	if kind == Near {
		hit.LeaseEnd, _ = r.leaseEnd()
	}
	if f := sh.formOf(r); f != nil {
		hit.Decoded = f.decoded
		f.used.Store(true)
	}
	return true
}

// use returns the record of a live value, or nil, and counts as its use.
func (s *shard) use(kind Kind, ref *Ref) *record {
	r := s.find(kind, ref)
	if r == nil {
		return nil
	}
	end := s.ended(r)
	if end != live && kind == Owned { // a near copy may get a new lease
		s.removeEnded(r, end)
	}
	if end != live || r.negative() {
		return nil
	}
	return s.noteRead(r)
}

// Use counts as a use of an owned value, as Get does, but does not copy a cold one. It takes no lock for a hot one.
func (s *Store) Use(ref Ref) {
	if r, _ := s.index[Owned].Load().find(s.probe(ref.Hash), ref.Hash, ref.Cache, ref.Key); r != nil {
		if !r.hasBothMarks() && !r.negative() {
			r.touch()
		}
		return
	}
	sh := s.lock(ref.Hash)
	defer sh.unlock()
	sh.use(Owned, &ref)
}

// Touch counts as a use of the owned entries with this hash, as a hit does. It is for reads that
// another member has answered.
func (s *Store) Touch(hash uint64) {
	sh := s.lock(hash)
	defer sh.unlock()
	sh.withHash(Owned, hash, (*record).touch)
}
