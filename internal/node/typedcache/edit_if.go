package typedcache

import (
	"context"
	"errors"

	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/protocol"
)

// EditIf is documented at cluster.Cache.EditIf.
func (c *Cache[V]) EditIf(ctx context.Context, key string, read Version, f Editor[V]) error {
	u := update[V]{c: c, key: key, edit: f}
	r, old, err := u.readAlone(ctx)
	switch {
	case err != nil:
		return err
	case r.version.on.Entry != read.on.Entry, u.marked:
		return failure.ErrChanged
	}
	w := new(result)
	if err := u.applyEdit(ctx, &r.state, old, w); errors.Is(err, errUnchanged) {
		return nil
	} else if err != nil {
		return err
	}
	w.Write.If = protocol.UnchangedSince(read.on)
	return r.send(ctx, w)
}

// readAlone begins a round that no other call joins.
func (u *update[V]) readAlone(ctx context.Context) (r *round, old V, err error) {
	c := u.c
	if err = c.parts.Gate.Check(ctx, u.key); err == nil {
		u.namespace, err = c.register()
	}
	if err != nil {
		return nil, old, c.unsent(err)
	}
	u.until = c.parts.Clock.Uptime() + c.WriteWait() - c.parts.RequestTimeout
	r = &round{parts: c.parts, namespace: u.namespace, hash: u.namespace.Hasher.Hash(u.key)}
	old, err = u.read(ctx, r)
	for err != nil && u.rereads(ctx, err) {
		old, err = u.read(ctx, r)
	}
	if err == nil { // or the next read would find the backup's value again
		err = u.confirmMiss(ctx, r, r.miss, false)
	}
	return r, old, err
}
