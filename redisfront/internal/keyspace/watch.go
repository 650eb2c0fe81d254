package keyspace

import (
	"context"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/miss"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/typedcache"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// Watch is the state of a key at the time of WATCH, with which EXEC later detects a change.
type Watch struct {
	version        cluster.Version
	found, deleted bool
}

// Watch reads a key for a later RunWatched.
func (r *Runner) Watch(d Database, key []byte) (*Watch, error) {
	s := d.Find(key)
	item, err := s.Cache.Read(r.ctx, s.inner(key))
	if err != nil && !miss.Is(err) {
		return nil, err
	}
	return &Watch{item.Version, err == nil, item.Deleted}, nil
}

// RunWatched runs the steps added since the last Run, which must all be on one key, as one atomic read or write. It
// returns their error. That is cluster.ErrChanged if the key has changed since w was taken, and then
// nothing is written.
func (b *Batch) RunWatched(d Database, key []byte, w *Watch) error {
	// An extra no-op step makes even an empty transaction check the key. Its flag Decides turns a write that KeepDeleted
	// refuses into an error.
	b.Add(d, keyop.Op{Key: key, Run: func(*keyop.Record, int64) resp.Reply { return resp.Reply{} }}, Decides)
	steps := b.Steps[b.ran:]
	b.ran, b.atomic, b.watch = len(b.Steps), true, w
	defer func() { b.watch = nil }()
	for i := range steps[1:] {
		steps[i].next = &steps[i+1]
	}
	if certain := b.refuseDisputed(steps); steps[0].Err == nil {
		if b.call(&steps[0], nil); !certain && steps[0].Err == nil {
			b.refuseDisputed(steps)
		}
	}
	return steps[0].Err
}

// runIf runs the unit's commands only if the key has not changed since the WATCH w.
func (u unit) runIf(ctx context.Context, w *Watch) error {
	ctx, cancel := context.WithTimeout(ctx, u.writeTimeout())
	defer cancel()
	if !w.found {
		return u.createIf(ctx, w)
	}
	return u.editIf(ctx, w, func(e *cluster.Entry[[]byte]) (bool, error) {
		old, now := recordOf(e)
		r, err := u.apply(old, now)
		if err != nil {
			return false, err
		}
		return u.store(e, r, now), nil
	})
}

// editIf edits the unit's key with f, unless it has changed since the WATCH w.
func (u unit) editIf(ctx context.Context, w *Watch, f func(*cluster.Entry[[]byte]) (bool, error)) error {
	edit := func(e *typedcache.Entry[[]byte]) (bool, error) { return f((*cluster.Entry[[]byte])(e)) }
	return node.Behind(u.first.space.Cache).EditIf(ctx, u.first.key, *node.Behind(&w.version), edit)
}

// createIf runs the unit's commands only if the key, which had no value at the WATCH w, has not changed since.
func (u unit) createIf(ctx context.Context, w *Watch) error {
	space, key, version := u.first.space, u.first.key, w.version
	item, err := space.Cache.Read(ctx, key)
	switch {
	case err == nil, miss.Is(err) && item.Deleted && !w.deleted:
		return cluster.ErrChanged
	case !miss.Is(err):
		return err
	}
	old, now := recordOf(&cluster.Entry[[]byte]{})
	r, err := u.apply(old, now)
	switch {
	case err != nil:
		return err
	case r.Exists && space.KeepDeleted: // editIf would bring back a deleted key, whereas create is refused
		return u.create(ctx, r, now, false)
	case r.Exists && r.HasFixedEnd():
		return u.editIf(ctx, w, func(e *cluster.Entry[[]byte]) (bool, error) { return u.store(e, r, now), nil })
	case r.Exists:
		return space.Cache.SetIf(ctx, key, r.Stored, version, expiry(r, now))
	case space.KeepDeleted && !r.Changed && !u.has(Removes):
		return nil // skip the DeleteIf below, which would make KeepDeleted refuse later writes
	}
	// Only a write can learn from the owner whether the key has had a value meanwhile.
	return space.Cache.DeleteIf(ctx, key, version)
}
