package cluster

import (
	"errors"
	"fmt"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/members"
)

// Options.NeverEvict travels with each write and each entry, so it also holds on members that have not
// opened the cache. The key's owner refuses a write that does not fit. Backups and new owners take
// every entry.

// neverEvictReserve is the default Reserve of a cache with NeverEvict.
const neverEvictReserve = 1.0 / 64

var errNeverEvictLoads = errors.New("cluster: a cache with NeverEvict cannot have a loader")

// mayPin returns an error if a member would evict pinned entries.
func mayPin(v *members.View) error {
	if m := v.Oldest; m.Name != "" && !codec.HasPinnedValues.In(m.Speaks) {
		return fmt.Errorf("cluster: all members must be upgraded for NeverEvict, and %s speaks protocol %s: %w", m.Name, m.Speaks, errors.ErrUnsupported)
	}
	return nil
}
