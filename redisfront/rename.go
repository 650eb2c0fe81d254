package redisfront

import (
	"bytes"
	"slices"

	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/keyspace"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// renameTries is how many times RENAME tries to copy a value that other clients keep changing, before it fails.
const renameTries = 8

// runStep runs one operation on a key at once, and returns its reply. The caller must have run all earlier commands.
func (c *conn) runStep(op keyop.Op, kind keyspace.Kind) resp.Reply {
	b := &c.p.batch
	from := len(b.Steps)
	defer b.Truncate(from)
	b.Add(c.database(), op, kind)
	b.Run(false)
	return c.resolve(&slot{from: from, to: from + 1})
}

// rename implements RENAME. It writes the new key, and then deletes the old key if its value is unchanged. Otherwise it
// copies the value again. So the value is never missing, but it briefly exists under both keys.
func (c *conn) rename(args [][]byte) resp.Reply {
	var value keyop.Record
	read := keyop.Op{Key: args[1], Access: keyop.ReadsExpiry, Run: func(r *keyop.Record, _ int64) resp.Reply {
		if value = *r; !r.Exists {
			return resp.Error("ERR no such key")
		}
		return replyOK
	}}
	if reply := c.runStep(read, 0); failed(reply) || bytes.Equal(args[1], args[2]) {
		return reply
	}
	write := keyop.Op{Key: args[2], Access: keyop.Overwrites, Run: func(r *keyop.Record, _ int64) resp.Reply {
		*r = value
		r.Changed, r.ExpiryChanged = true, true
		return replyOK
	}}
	for range renameTries {
		if reply := c.runStep(write, keyspace.Decides); failed(reply) {
			return reply
		}
		var now keyop.Record
		if reply := c.runStep(deleteIfSame(args[1], value.Stored, &now), 0); failed(reply) {
			return reply
		}
		if !now.Exists {
			return replyOK
		}
		value = now
	}
	c.count(causeOther)
	return resp.Error("FAILED the old key has kept changing during RENAME: both keys have a value")
}

// deleteIfSame returns an operation that deletes the key if its value equals stored. It sets *left to the key's
// resulting state.
func deleteIfSame(key, stored []byte, left *keyop.Record) keyop.Op {
	return keyop.Op{Key: key, Access: keyop.Edits, Run: func(r *keyop.Record, _ int64) resp.Reply {
		if r.Exists && bytes.Equal(r.Stored, stored) {
			r.Exists, r.Stored, r.Expires, r.Changed = false, nil, 0, true
		}
		*left = *r
		return replyOK
	}}
}

func (c *conn) addMSetNX(args [][]byte) {
	switch {
	case len(args)%2 == 0:
		c.reply(keyop.WrongArity("msetnx"))
	case len(args) == 3:
		c.addStep(opOf([]byte("setnx"), args[1], args[2]), keyspace.Decides)
	default:
		c.barrier()
		c.reply(c.mSetNX(args[1:]))
	}
}

// mSetNX implements MSETNX for several keys. If none of the keys exists, it creates them one by one in sorted order, so
// that one of two concurrent commands on the same keys wins. If another client creates one of the keys first, mSetNX
// deletes the keys that it has created.
func (c *conn) mSetNX(args [][]byte) resp.Reply {
	if len(args) > 2*keysAtATime {
		return c.tooLarge("MSETNX may have 1024 keys")
	}
	pairs := slices.Collect(slices.Chunk(args, 2))
	slices.Reverse(pairs) // so that the last value of a repeated key is kept
	slices.SortStableFunc(pairs, func(a, b [][]byte) int { return bytes.Compare(a[0], b[0]) })
	pairs = slices.CompactFunc(pairs, func(a, b [][]byte) bool { return bytes.Equal(a[0], b[0]) })
	switch found := (spread{2, sameCommand, 0, sum}).run(c, []byte("exists"), args); {
	case failed(found):
		return found
	case found.Int > 0:
		return resp.Int(0)
	}
	for i, pair := range pairs {
		created := c.runStep(opOf([]byte("setnx"), pair[0], pair[1]), keyspace.Decides)
		if created.Int == 1 {
			continue
		}
		undo := func(_ []byte, pair [][]byte) keyop.Op {
			return deleteIfSame(pair[0], keyop.StoreString(pair[1]), new(keyop.Record))
		}
		if undone := (spread{2, undo, 0, allOK}).run(c, nil, slices.Concat(pairs[:i]...)); failed(undone) {
			return undone
		}
		return created
	}
	return resp.Int(1)
}
