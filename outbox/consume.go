package outbox

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/peercache/peercache/cluster"
)

// consume applies records, and deletes those that no follower needs any more. A cache that fails does not stop the others.
func (f *Follower) consume(ctx context.Context, records map[string][]record, followers []registration) (err error) {
	views := f.peers.survey(ctx, followers...)
	earlier := f.loop.applied
	if !maps.Equal(views, f.loop.views) {
		earlier = nil
	}
	f.loop.views, f.loop.applied = views, make(map[identity]bool)
	deletable := make(map[string][]int64)
	for name, list := range records {
		pending := list
		if len(list) <= maxBacklog { // otherwise there are more, which only a Clear covers
			pending = slices.DeleteFunc(slices.Clone(list), func(r record) bool { return earlier[r.identity] })
		}
		err = errors.Join(err, f.apply(ctx, name, pending))
		for _, r := range list {
			if earlier[r.identity] || f.loop.applied[r.identity] {
				f.loop.applied[r.identity] = true
				deletable[name] = append(deletable[name], r.ID)
			}
		}
	}
	if !maps.Equal(views, f.peers.survey(ctx, followers...)) {
		f.loop.applied = nil // the removals may have missed a follower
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
				delete(deletable, name) // the statement would do nothing
			}
		}
	}
	for name, ids := range deletable {
		err = errors.Join(err, f.store.deleteRecords(ctx, name, ids, reached))
	}
	return err
}

// apply removes what the records of one cache name, and notes those that are done.
func (f *Follower) apply(ctx context.Context, name string, records []record) error {
	// Close must not cancel a removal. The node would queue it, and its Leave would report it as unfinished.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	if needsClear(records) {
		if err := f.clearCache(ctx, name); err != nil {
			return err
		}
		f.markApplied(records)
		return nil
	}
	for batch := range slices.Chunk(records, maxRemoval) {
		if err := removeNamed(ctx, f.caches[name], batch); err != nil {
			return fmt.Errorf("outbox: removing from the cache %q: %w", name, err)
		}
		f.markApplied(batch)
	}
	return nil
}

func needsClear(records []record) bool {
	tags := make(map[string]bool)
	for _, r := range records {
		if r.Kind == kindTag {
			tags[r.Name] = true
		} else if r.Kind != kindKey { // also a kind of a later version
			return true
		}
	}
	return len(tags) > maxTags || len(records) > maxBacklog
}

func removeNamed(ctx context.Context, cache Cache, records []record) (err error) {
	names := make(map[string][]string) // by kind
	for _, r := range records {
		if !r.isImpossible() && !slices.Contains(names[r.Kind], r.Name) {
			names[r.Kind] = append(names[r.Kind], r.Name)
		}
	}
	if keys := names[kindKey]; len(keys) > 0 {
		err = cache.Delete(ctx, keys...)
	}
	if tags := names[kindTag]; len(tags) > 0 {
		err = errors.Join(err, cache.InvalidateTags(ctx, tags...))
	}
	return err
}

// isImpossible reports whether no entry can have the record's key or tag.
func (r record) isImpossible() bool {
	if r.Kind == kindKey {
		return r.Name == "" || len(r.Name) > cluster.MaxKey
	}
	return r.Kind == kindTag && r.Name == ""
}

func (f *Follower) markApplied(records []record) {
	for _, r := range records {
		f.loop.applied[r.identity] = true
		if r.isImpossible() {
			f.loop.stats.Dropped++
		} else {
			f.loop.stats.Applied++
		}
	}
}

func (f *Follower) clearCache(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout) // as in apply
	defer cancel()
	if err := f.caches[name].Clear(ctx); err != nil {
		return fmt.Errorf("outbox: clearing the cache %q: %w", name, err)
	}
	f.loop.stats.Clears++
	return nil
}
