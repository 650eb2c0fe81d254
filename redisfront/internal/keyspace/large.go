package keyspace

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/miss"
	"github.com/peercache/peercache/internal/redis/growth"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

const (
	// A key's owner lets writes wait for its backups up to an eighth of its memory. The large writes
	// of one server may take this part of the memory, so that several servers fit.
	largeShare = 32
	// smallWrite is the size up to which Width is limit enough.
	smallWrite = 4 << 10
	// dropTTL ends a value at once. During any longer time, an EXPIRE could keep it.
	dropTTL = time.Nanosecond
)

// errNoRoom ends a try that would write a large value, while too many others are in flight.
var errNoRoom = errors.New("no room for a large write")

// runInBudget is run, but a large write waits until there is room for it. Only a first try shows the size.
func (u unit) runInBudget(ctx context.Context) error {
	if u.has(dropsValue) {
		return u.drop(ctx)
	}
	defer u.releaseRoom()
	if err := u.run(ctx); !errors.Is(err, errNoRoom) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, u.writeTimeout())
	defer cancel()
	room := u.roomNeeded()
	if err := u.batch.Runner.large.Acquire(ctx, room); err != nil {
		return fmt.Errorf("%w: the command was not run, because other large writes have not ended: %w", cluster.ErrUnavailable, err)
	}
	u.first.room = room
	return u.run(ctx)
}

func (u unit) roomNeeded() int64 {
	return min(int64(len(u.first.record.Stored)), u.batch.Runner.largeLimit)
}

// takeRoom reserves room for the record that the steps have left. It must not wait, because Edit runs the
// functions of several callers before it writes.
func (u unit) takeRoom() error {
	if r := &u.first.record; !r.Changed || len(r.Stored) <= smallWrite || u.first.room > 0 {
		return nil
	}
	if !u.batch.Runner.large.TryAcquire(u.roomNeeded()) {
		return errNoRoom
	}
	u.first.room = u.roomNeeded()
	return nil
}

func (u unit) releaseRoom() {
	if u.first.room > 0 {
		u.batch.Runner.large.Release(u.first.room)
		u.first.room = 0
	}
}

// replaces reports whether a step would have overwritten the key.
func (u unit) replaces() bool {
	for s := u.first; s != u.end; s = s.next {
		if s.op.Replaces {
			return true
		}
	}
	return false
}

// drop lets the value expire, because a deletion would make KeepDeleted refuse the next write.
func (u unit) drop(ctx context.Context) error {
	if len(u.first.key) > cluster.MaxKey {
		return nil
	}
	switch err := u.first.space.Cache.Touch(ctx, u.first.key, dropTTL); {
	case err == nil:
		time.Sleep(time.Millisecond) // for nodes with a coarse clock
	case !miss.Is(err):
		return fmt.Errorf("the key may still have its old value: %w", err)
	}
	return nil
}

// grown reports a collection that the steps have made larger, if its new size is near the limit.
func (u unit) grown(r *keyop.Record, size int) {
	if float64(size) <= growth.WarnAbove*float64(r.MaxValue) {
		return
	}
	if kind := keyop.TypeOf(r.Stored); kind != "string" {
		u.batch.Runner.onGrowth(growth.Collection{Cache: u.first.space.Cache.Name(), Type: kind, Bytes: size, Limit: r.MaxValue})
	}
}

// overflows reports whether a command has refused to build a value over the limit.
func (s *Step) overflows() bool {
	return s.Reply.Type == resp.TypeError && s.op.Access == keyop.Edits && bytes.HasPrefix(s.Reply.Bytes, []byte("TOOLARGE "))
}
