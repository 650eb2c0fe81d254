package cache

import (
	"sync/atomic"
	"time"
)

// MaxExtension is how long after its LeaseEnd an extended near copy ends at the latest.
const MaxExtension = 58 * time.Minute

// extension has the arguments of the last ExtendLeases.
type extension struct{ from, until atomic.Int64 }

// ExtendLeases lets near copies live until a time, if they are marked Extended and their LeaseEnd is from or later.
// It replaces the last call, with which it must not overlap.
func (s *Store) ExtendLeases(from, until time.Duration) {
	s.extension.from.Store(int64(from)) // first, so that a read that sees the new end sees this too
	s.extension.until.Store(int64(until))
}

// NearVersion returns the version of a key's near copy, or 0. A copy that has ended counts until it is swept.
// It takes no lock, unless the store has had cold copies.
func (s *Store) NearVersion(ref Ref) uint64 {
	r, _ := s.index[Near].Load().find(s.probe(ref.Hash), ref.Hash, ref.Cache, ref.Key)
	if r == nil && s.hadCold[Near].Load() {
		sh := s.lock(ref.Hash)
		defer sh.unlock()
		r = sh.find(Near, &ref)
	}
	if r == nil {
		return 0
	}
	return r.version
}

// extends reports whether a record still lives although record.until has passed.
func (s *Store) extends(r *record, now time.Duration) bool {
	if r.kind() != Near || r.expires != 0 && now >= r.expires {
		return false
	}
	end, extended := r.leaseEnd()
	if !extended || now-end >= MaxExtension {
		return false
	}
	return int64(now) < s.extension.until.Load() && int64(end) >= s.extension.from.Load()
}

// packLease puts LeaseEnd and Extended into one word, so that they change together. A later lease has the higher word.
func packLease(e *Entry) uint64 {
	packed := uint64(max(e.LeaseEnd, 0)) << 1
	if e.Extended {
		packed |= 1
	}
	return packed
}

// leaseEnd returns LeaseEnd and Extended of a near copy.
func (r *record) leaseEnd() (end time.Duration, extended bool) {
	packed := r.lease().Load()
	return time.Duration(packed >> 1), packed&1 == 1
}
