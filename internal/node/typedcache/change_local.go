package typedcache

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/registry"
)

// The targets of a Change in local caches become one change of the journal.

// localValues stands in Caches.types for the values of a local cache.
type localValues struct{}

// ReserveLocalName gives a name to a local cache, unless a shared cache of this node has it.
func (all *Caches) ReserveLocalName(name string) (*registry.Namespace, error) {
	if err := gate.CheckName(len(name)); err != nil {
		return nil, err
	}
	ns := all.cfg.Caches.GetOrUnlisted(name)
	if opened := ns.Opened.Load(); opened != nil && !opened.Local || name == registry.MarksCache {
		return nil, errNameOfBothKinds(name)
	}
	own := reflect.TypeFor[localValues]()
	if other, open := all.types.LoadOrStore(name, own); open && other != own {
		return nil, errNameOfBothKinds(name)
	}
	if ns.Number != registry.Unlisted {
		all.cfg.Log.Warn("cluster: a local cache has the name of a shared cache of other replicas, whose changes do not reach it: rename it", "cache", name)
	}
	ns.Opened.Store(&registry.Opened{Codec: registry.LocalCodec, Local: true})
	ns.Counts.HasLoader.Store(true)
	return ns, nil
}

// checkNotLocal refuses the name of a local cache for a shared one.
func (all *Caches) checkNotLocal(name string) error {
	if other, _ := all.types.Load(name); other == reflect.TypeFor[localValues]() {
		return errNameOfBothKinds(name)
	}
	return nil
}

func errNameOfBothKinds(name string) error {
	return fmt.Errorf("cluster: a local and a shared cache cannot both have the name %q", name)
}

// LocalTarget returns a target of a local cache that has this ChangeTimeout. With an error, Change refuses it.
func (all *Caches) LocalTarget(removal journal.Removal, timeout time.Duration, err error) Target {
	return Target{local: &localTarget{&all.cfg, removal, timeout}, err: err}
}

type localTarget struct {
	parts   *Config
	removal journal.Removal
	timeout time.Duration
}

// joinLocal adds the targets in local caches to one change of the journal.
func (x *change) joinLocal(targets []Target) error {
	var removals []journal.Removal
	for _, t := range targets {
		if t.local == nil {
			continue
		}
		if t.local.parts != x.parts {
			return errors.New("cluster: a Target of this Change belongs to another Node")
		}
		if t.err != nil {
			return t.err
		}
		removals = append(removals, t.local.removal)
		x.timeout = min(x.timeout, t.local.timeout)
		x.name = t.local.removal.Cache()
	}
	if len(removals) == 0 {
		return nil
	}
	if x.local == nil {
		x.local = journal.NewChange(removals)
	} else {
		x.local.Add(removals)
	}
	return nil
}

// markAll prepares the local and the shared caches at the same time.
func (x *change) markAll(ctx context.Context) error {
	var steps []func(context.Context) error
	if x.local != nil {
		steps = append(steps, func(ctx context.Context) error { return x.local.Begin(ctx, 2*x.timeout) })
	}
	for _, of := range x.caches {
		steps = append(steps, func(ctx context.Context) error { return x.markAndRemove(ctx, of) })
	}
	return together(ctx, steps, func(ctx context.Context, step func(context.Context) error) error { return step(ctx) })
}

// endLocal must follow the last removal from shared caches, because a local cache's loader may read those.
func (x *change) endLocal(ctx context.Context, mayStillCommit bool) {
	if x.local != nil {
		_ = x.local.End(context.WithoutCancel(ctx), mayStillCommit) // a failure is counted, and retried in the background
	}
}
