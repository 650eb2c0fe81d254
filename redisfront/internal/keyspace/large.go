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
	// largeShare limits a server's large writes in flight to 1/largeShare of the node's memory. A key's owner lets
	// writes that wait for its backups hold an eighth of its memory, so the writes of several servers fit.
	largeShare = 32
	// smallWrite is the size up to which a write needs no reservation, because Width bounds the total of such writes.
	smallWrite = 4 << 10
	// dropTTL is the TTL that makes a value expire at once. With a longer one, a concurrent EXPIRE could keep the value.
	dropTTL = time.Nanosecond
)

// errNoRoom aborts an attempt to write a large value while too many other large writes are in flight.
var errNoRoom = errors.New("no room for a large write")

// runInBudget runs the unit's commands within the limit on large writes in flight. The size is known only after a first
// attempt, so if that attempt finds no room, runInBudget waits for room and runs the commands again.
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

// takeRoom reserves room among the large writes in flight for the value that the commands have built, or returns
// errNoRoom. It must not wait, because Cache.Edit runs the functions of several callers before it writes.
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

// replaces reports whether any of the unit's commands overwrites the key's whole value, as SET does.
func (u unit) replaces() bool {
	for s := u.first; s != u.end; s = s.next {
		if s.op.Replaces {
			return true
		}
	}
	return false
}

// drop removes the key's old value by making it expire. A deletion would make KeepDeleted refuse the next write.
func (u unit) drop(ctx context.Context) error {
	if len(u.first.key) > cluster.MaxKey {
		return nil
	}
	switch err := u.first.space.Cache.Touch(ctx, u.first.key, dropTTL); {
	case err == nil:
		time.Sleep(time.Millisecond) // let the expiry pass, even on nodes with a coarse clock
	case !miss.Is(err):
		return fmt.Errorf("the key may still have its old value: %w", err)
	}
	return nil
}

// grown reports a hash, set or sorted set that has grown to size, if size exceeds growth.WarnAbove of the value limit.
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
