package outbox

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/node/journal"
)

// localCache is a *local.TextCache. Its loader may read a shared cache or another local one.
// So the follower removes from the shared caches first, and then from all local ones with one write.
type localCache interface {
	Removal(keys, tags []string, all bool) journal.Removal
	KeyFields() []string
}

func isLocal(cache Cache) bool {
	_, ok := cache.(localCache)
	return ok
}

// checkKeyFields refuses a rule that would never name a key of a local cache.
func checkKeyFields(rule Rule, cache Cache) error {
	local, ok := cache.(localCache)
	if !ok || rule.Key+rule.KeyColumns == "" {
		return nil
	}
	fields, columns := local.KeyFields(), rule.columns()
	fits := slices.EqualFunc(fields, columns, func(field, column string) bool { return field == fieldName(column) })
	switch {
	case len(fields) == 0, rule.Prefix == "" && (fits || len(fields) == 1 && len(columns) == 1):
		return nil
	case len(fields) == 1:
		return fmt.Errorf("outbox: the keys of the cache %q are integers: its rule needs one column, and no Prefix", rule.Cache)
	}
	return fmt.Errorf("outbox: the keys of the cache %q have the fields %s: its rule needs KeyColumns with these names, and no Prefix",
		rule.Cache, strings.Join(fields, ", "))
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
