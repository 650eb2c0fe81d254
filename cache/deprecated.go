package cache

// Find is the earlier name of Get.
//
// Deprecated: Use [Store.Get].
func (s *Store) Find(kind Kind, hash uint64, cacheNumber uint32, key string, hit *Hit) bool {
	return s.Get(kind, hash, cacheNumber, key, hit)
}

// Forget is the earlier name of ClearedEverywhere.
//
// Deprecated: Use [Store.ClearedEverywhere].
func (s *Store) Forget(cacheNumber uint32, count uint64) bool {
	return s.ClearedEverywhere(cacheNumber, count)
}

// Remember is the earlier name of KeepDeletions.
//
// Deprecated: Use [Store.KeepDeletions].
func (s *Store) Remember(on bool) { s.KeepDeletions(on) }
