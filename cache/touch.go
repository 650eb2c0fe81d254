package cache

// Touch counts as a use of the owned entries with this hash, as a hit does. It is for reads that
// another member has answered.
func (s *Store) Touch(hash uint64) {
	sh := s.lock(hash)
	defer sh.unlock()
	sh.withHash(Owned, hash, (*record).touch)
}
