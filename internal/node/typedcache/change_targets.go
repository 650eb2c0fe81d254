package typedcache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/protocol"
)

// Target is documented at cluster.Target.
type Target struct {
	cache changeable // nil for a local cache
	local *localTarget
	keys  []string
	tags  []uint64 // their hashes, or everything
	err   error    // why Change must refuse it
}

// changeable is a Cache of any type.
type changeable interface {
	Name() string
	CountFailed(error)
	joinChange(ctx context.Context, x *change, of *cacheChange) error
}

// cacheChange is the part of a Change that concerns one cache.
type cacheChange struct {
	Target
	mark     *mark
	removals []targetRemoval
	clears   bool // and has counted that
}

// targetRemoval removes some values before the commit, when it waits for a failover, and again after it.
type targetRemoval struct{ before, after func(context.Context) error }

// ForKeys is documented at cluster.Cache.ForKeys.
func (c *Cache[V]) ForKeys(keys ...string) Target {
	t := Target{cache: c}
	for _, key := range keys {
		if len(key) <= gate.MaxKey { // nothing is ever stored for a longer one
			t.keys = append(t.keys, strings.Clone(key))
		}
	}
	return t
}

// ForTags is documented at cluster.Cache.ForTags.
func (c *Cache[V]) ForTags(tags ...string) Target {
	loadsHere := c.loader != nil || c.known().Counts.Loads.Load() > 0 // a program that only writes needs no tags
	if loadsHere && c.o.Tags == nil {
		c.toldTag.Do(func() {
			c.parts.Log.Warn("cluster: ForTags cannot protect loaded values, because they have no tags: set Options.Tags, or use ForKeys or ForAll", "cache", c.Name())
		})
	}
	t := Target{cache: c}
	for _, tag := range tags {
		if tag == "" {
			t.err = errEmptyTag
		}
		t.tags = append(t.tags, c.namespace().Tag(tag))
	}
	return t
}

// ForAll is documented at cluster.Cache.ForAll.
func (c *Cache[V]) ForAll() Target { return Target{cache: c, tags: []uint64{everything}} }

// addTargets checks some targets, and joins them with the others of their caches.
func (x *change) addTargets(ctx context.Context, targets []Target) error {
	if slices.ContainsFunc(targets, x.lacks) {
		x.markedUntil = 0
	}
	for _, t := range targets {
		if t.local != nil {
			continue
		}
		if t.cache == nil {
			return errors.New("cluster: a Target must come from ForKeys, ForTags or ForAll")
		}
		of := x.partIn(t.cache)
		of.keys = append(of.keys, t.keys...)
		of.tags = append(of.tags, t.tags...)
		of.err = cmp.Or(of.err, t.err)
	}
	for _, of := range x.caches {
		if err := of.cache.joinChange(ctx, x, of); err != nil {
			return err
		}
	}
	if err := x.joinLocal(targets); err != nil {
		return err
	}
	if len(x.caches) == 0 && x.local == nil {
		return errNoTarget
	}
	return x.parts.Gate.Check(ctx)
}

// partIn returns the part of the change that concerns a cache, which may be a new one.
func (x *change) partIn(cache changeable) *cacheChange {
	for _, of := range x.caches {
		if of.cache == cache {
			return of
		}
	}
	of := &cacheChange{Target: Target{cache: cache}}
	x.caches = append(x.caches, of)
	x.name = cache.Name()
	return of
}

// joinChange checks this cache's part of a Change, and gives it its mark and its removals. They replace earlier ones.
func (c *Cache[V]) joinChange(ctx context.Context, x *change, of *cacheChange) error {
	if c.parts != x.parts {
		return errors.New("cluster: a Target of this Change belongs to another Node")
	}
	if c.marks == nil {
		return fmt.Errorf("cluster: Change needs Options.ChangeTimeout, which cache %q lacks", c.Name())
	}
	if err := cmp.Or(of.err, c.parts.Gate.Check(ctx, of.keys...)); err != nil {
		return err
	}
	ns, err := c.register()
	if err != nil {
		return err
	}
	x.timeout = min(x.timeout, c.o.ChangeTimeout)
	wait := max(c.WriteWait(), c.parts.Gate.WriteTimeout())
	of.removals = nil
	slices.Sort(of.keys)
	of.keys = slices.Compact(of.keys)
	if len(of.keys) > 0 {
		of.removals = append(of.removals, targetRemoval{
			before: func(ctx context.Context) error { return c.parts.Calls.DeleteAll(ctx, ns, of.keys, wait) },
			after:  func(ctx context.Context) error { return c.Delete(ctx, of.keys...) },
		})
	}
	slices.Sort(of.tags)
	of.tags = slices.Compact(of.tags)
	for _, tag := range of.tags {
		if tag == everything && !of.clears {
			of.clears = true
			ns.Counts.Clears.Add(1)
		}
		scope := protocol.Scope{Cache: ns.Number, Tag: tag} // without a tag it is the whole cache
		of.removals = append(of.removals, targetRemoval{
			before: func(ctx context.Context) error { return c.parts.Remover.Clear(ctx, ns, scope, wait) },
			after:  func(ctx context.Context) error { return c.clear(ctx, ns, tag) },
		})
	}
	m, err := c.marks.newMark(ns, of.keys, of.tags)
	if err != nil {
		return err
	}
	if of.mark != nil {
		m.replace(of.mark)
	}
	of.mark = m
	return nil
}
