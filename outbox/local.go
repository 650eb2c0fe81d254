package outbox

import (
	"context"
	"fmt"

	"github.com/peercache/peercache/internal/node/journal"
)

// localCache is a *local.TextCache. Its loader may read a shared cache or another local one.
// So the follower removes from the shared caches first, and then from all local ones with one write.
type localCache interface {
	Removal(keys, tags []string, all bool) journal.Removal
}

func isLocal(cache Cache) bool {
	_, ok := cache.(localCache)
	return ok
}

// removeLocal removes what the records of some local caches name.
func (f *Follower) removeLocal(ctx context.Context, records map[string][]record) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout) // as in applyShared
	defer cancel()
	var removals []journal.Removal
	var clears uint64
	for name, list := range records {
		cache := f.caches[name].(localCache)
		if needsClear(list) {
			clears++
			removals = append(removals, cache.Removal(nil, nil, true))
		} else if keys, tags := namesOf(list); len(keys)+len(tags) > 0 {
			removals = append(removals, cache.Removal(keys, tags, false))
		}
	}
	if err := journal.Remove(ctx, removals...); err != nil {
		return fmt.Errorf("outbox: removing from the local caches: %w", err)
	}
	f.loop.stats.Clears += clears
	return nil
}
