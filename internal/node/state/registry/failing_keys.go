package registry

import (
	"slices"
	"sync"
	"time"
)

const (
	// fewKeys is how many keys may fail to load for reasons of their own, such as a bad row. If more fail, the source is
	// assumed to be down.
	fewKeys = 3
	// failingFor is how long a key counts as failing after its last failed read.
	failingFor = 5 * time.Minute
)

// failingKeys are the last keys of a cache whose reads have failed. It holds fewKeys+1, to tell when fewKeys is exceeded.
type failingKeys struct {
	mu   sync.Mutex // guards keys
	keys [fewKeys + 1]failingKey
}

type failingKey struct {
	hash  uint64
	until time.Time
}

// admit records a key's failure, and reports whether at most fewKeys keys have failed within failingFor.
func (f *failingKeys) admit(hash uint64, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	place := 0
	for i, key := range f.keys {
		if key.hash == hash {
			place = i
			break
		}
		if key.until.Before(f.keys[place].until) {
			place = i
		}
	}
	f.keys[place] = failingKey{hash, now.Add(failingFor)}
	return slices.ContainsFunc(f.keys[:], func(key failingKey) bool { return now.After(key.until) })
}

// NoteFailedKey records a failed read with a loader, which the caller has counted in FailedReads. It also counts the read
// in FailedOnFewKeys if only a few keys fail.
func (c Counts) NoteFailedKey(hash uint64) {
	if c.failing.admit(hash, time.Now()) {
		c.FailedOnFewKeys.Add(1)
	}
}
