package outbox

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/requests/failure"
)

// consume applies records, and deletes those that no follower needs any more. A shared cache that fails does not
// stop the removals from the others.
func (f *Follower) consume(ctx context.Context, records map[string][]record, followers []registration) error {
	views := f.peers.survey(ctx, followers...)
	earlier := f.loop.applied
	if !maps.Equal(views, f.loop.views) {
		earlier, f.loop.provisional = nil, nil
	}
	f.loop.views, f.loop.applied = views, make(map[identity]bool)
	pending := maps.Clone(records)
	for name, list := range records {
		if len(list) <= maxBacklog { // a longer list is incomplete, and is kept whole so that it causes a Clear
			pending[name] = slices.DeleteFunc(slices.Clone(list), func(r record) bool { return earlier[r.identity] })
		}
	}
	err := f.apply(ctx, pending)
	deletable := make(map[string][]int64)
	for name, list := range records {
		for _, r := range list {
			if earlier[r.identity] || f.loop.applied[r.identity] {
				f.loop.applied[r.identity] = true
				deletable[name] = append(deletable[name], r.ID)
			}
		}
	}
	if !maps.Equal(views, f.peers.survey(ctx, followers...)) {
		f.loop.applied, f.loop.provisional = nil, nil // the membership has changed, so the removals may have missed a follower
		return err
	}
	var reached []int64
	for _, other := range followers {
		switch {
		case views[other.ID] != "":
			reached = append(reached, other.ID)
		case other.Expired:
			err = errors.Join(err, f.store.evict(ctx, other.ID))
		default:
			f.loop.stats.Outside++
			for _, name := range other.Caches {
				delete(deletable, name) // a follower outside this cluster still needs the cache's records
			}
		}
	}
	for name, ids := range deletable {
		err = errors.Join(err, f.store.deleteRecords(ctx, name, ids, reached))
	}
	return err
}

// apply invalidates the records' keys and tags, first in the shared caches and then in the local ones. It adds the
// records that are done to loopState.applied.
func (f *Follower) apply(ctx context.Context, records map[string][]record) (err error) {
	earlier := f.loop.provisional
	f.loop.provisional = make(map[identity]bool)
	local := make(map[string][]record)
	for _, name := range f.order {
		list := records[name]
		if localOf(f.caches[name]) != nil {
			local[name] = list
			continue
		}
		if err != nil {
			list = f.skipProvisional(list, earlier)
		}
		err = errors.Join(err, f.applyShared(ctx, name, list, err == nil))
	}
	if err != nil {
		for name, list := range local {
			local[name] = f.skipProvisional(list, earlier)
		}
	}
	if localErr := f.removeLocal(ctx, local); localErr != nil {
		return errors.Join(err, localErr)
	}
	for _, list := range local {
		f.noteRemoved(list, err == nil)
	}
	return err
}

// skipProvisional returns the records that are not in earlier, the set that was already applied while another cache was
// failing. The skipped ones stay marked, to be applied again once that cache succeeds.
func (f *Follower) skipProvisional(records []record, earlier map[identity]bool) (due []record) {
	if len(records) > maxBacklog { // the list is incomplete, and is kept whole so that it causes a Clear
		return records
	}
	for _, r := range records {
		if earlier[r.identity] {
			f.loop.provisional[r.identity] = true
		} else {
			due = append(due, r)
		}
	}
	return due
}

// applyShared applies records to one shared cache. isFinal is false if an earlier cache in Follow's order has failed. The
// records must then be applied again later, because this cache may load a stale value from the failed one.
func (f *Follower) applyShared(ctx context.Context, name string, records []record, isFinal bool) error {
	// Close must not cancel a removal. The node would queue it, and its Leave would report it as unfinished.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	if needsClear(records) {
		if err := f.clearCache(ctx, name); err != nil {
			return err
		}
		f.noteRemoved(records, isFinal)
		return nil
	}
	hasKeys := invalidatesKeys(records)
	for batch := range slices.Chunk(records, maxRemoval) {
		err := invalidateBatch(ctx, f.caches[name], batch, hasKeys)
		if f.noteMisfit(err) {
			err = f.clearCache(ctx, name)
		}
		if err != nil {
			return fmt.Errorf("outbox: removing from the cache %q: %w", name, err)
		}
		f.noteRemoved(batch, isFinal)
	}
	return nil
}

// needsClear reports whether the records call for clearing the whole cache: one says so, or there are too many records or
// tags. Tags are counted for each interval of their creation, so that a backlog that has built up slowly causes no Clear.
func needsClear(records []record) bool {
	seen, counts := make(map[string]bool), make(map[int64]int)
	for _, r := range records {
		if r.Kind != kindTag && r.Kind != kindKey { // kindAll, or an unknown kind from a later release
			return true
		}
		if r.Kind == kindKey || seen[r.Name] {
			continue
		}
		seen[r.Name] = true
		period := r.Created.Truncate(pollEvery).UnixNano()
		counts[period]++
		if counts[period] > maxTags {
			return true
		}
	}
	return len(records) > maxBacklog
}

// invalidatesKeys reports whether any record invalidates a key. If so, it is no error that the cache's values have no tags.
func invalidatesKeys(records []record) bool {
	return slices.ContainsFunc(records, func(r record) bool { return r.Kind == kindKey })
}

func invalidateBatch(ctx context.Context, cache Cache, records []record, needsNoTags bool) (err error) {
	keys, tags := namesOf(records)
	if len(keys) > 0 {
		err = cache.Delete(ctx, keys...)
	}
	if len(tags) == 0 {
		return err
	}
	errTags := cache.InvalidateTags(ctx, tags...)
	if needsNoTags && errors.Is(errTags, failure.ErrNoTags) {
		return err
	}
	return errors.Join(err, errTags)
}

// namesOf returns the records' distinct keys and tags, sorted, without those that no entry can have.
func namesOf(records []record) (keys, tags []string) {
	names := map[string]map[string]bool{kindKey: {}, kindTag: {}}
	for _, r := range records {
		if names[r.Kind] != nil && !r.isImpossible() {
			names[r.Kind][r.Name] = true
		}
	}
	return slices.Sorted(maps.Keys(names[kindKey])), slices.Sorted(maps.Keys(names[kindTag]))
}

// isImpossible reports whether no entry can have the record's key or tag.
func (r record) isImpossible() bool {
	if r.Kind == kindKey {
		return r.Name == "" || len(r.Name) > cluster.MaxKey
	}
	return r.Kind == kindTag && r.Name == ""
}

func (f *Follower) noteRemoved(records []record, isFinal bool) {
	for _, r := range records {
		if !isFinal {
			f.loop.provisional[r.identity] = true
			continue
		}
		f.loop.applied[r.identity] = true
		if r.isImpossible() {
			f.loop.stats.Dropped++
		} else {
			f.loop.stats.Applied++
		}
	}
}

func (f *Follower) clearCache(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout) // Close must not cancel a Clear, which the node would then report as unfinished
	defer cancel()
	if err := f.caches[name].Clear(ctx); err != nil {
		return fmt.Errorf("outbox: clearing the cache %q: %w", name, err)
	}
	f.loop.stats.Clears++
	return nil
}
