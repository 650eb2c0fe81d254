package typedcache

import "errors"

// Options.NeverEvict travels with each write and each entry, so it also holds on members that have not
// opened the cache. The key's owner refuses a write that does not fit. Backups and new owners take
// every entry.

// neverEvictReserve is the default Reserve of a cache with NeverEvict.
const neverEvictReserve = 1.0 / 64

// ErrNeverEvictLoads refuses a loader.
var ErrNeverEvictLoads = errors.New("cluster: a cache with NeverEvict cannot have a loader")
