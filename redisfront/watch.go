package redisfront

import (
	"bytes"
	"errors"
	"slices"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/keyspace"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// watch is the condition of a connection's next block.
type watch struct {
	db   int
	key  []byte
	read *keyspace.Watch // nil if the cluster has failed, or if the watch is broken
	// broken says that a WATCH was refused. A client may have sent its block behind that, and the block
	// must not run without its condition.
	broken bool
}

const oneKeyOnly = "peercache serves WATCH of one key, with a block on that key alone"

func (c *conn) watchKey(args [][]byte) resp.Reply {
	if c.block != nil {
		return resp.Error("ERR WATCH inside MULTI is not allowed")
	}
	// After a first WATCH that has failed, clients send no UNWATCH. So the next one starts anew.
	if c.watch == nil || c.watch.read == nil {
		c.watch = &watch{db: c.db, key: args[1]}
	}
	w := c.watch
	if w.broken || !w.has(c.db, args[1:], 1) {
		reply := c.refuseWatch(w.whyNot())
		w.key, w.broken = nil, true
		return reply
	}
	if w.read == nil {
		var err error
		if w.read, err = c.runner.Watch(c.database(), w.key); errors.Is(err, cluster.ErrTooLarge) {
			w.key, w.broken = nil, true
		}
		w.key = bytes.Clone(w.key) // it is a part of the read buffer
		return c.done(err)
	}
	return replyOK
}

func (c *conn) unwatch([][]byte) resp.Reply {
	c.watch = nil
	return replyOK
}

// hasFailed reports whether the cluster has failed the WATCH. go-redis then returns the connection to its
// pool without UNWATCH, so the next block may be another caller's.
func (w *watch) hasFailed() bool { return w.read == nil && !w.broken }

// mayGuard reports whether a block names the watched key, or no key at all.
func (w *watch) mayGuard(db int, block []queued) bool {
	unrelated := false
	for _, q := range block {
		if slices.ContainsFunc(q.args[1:], func(arg []byte) bool { return bytes.Equal(arg, w.key) }) {
			return true
		}
		unrelated = unrelated || !w.allows(db, q.cmd, q.args)
	}
	return !unrelated
}

func (w *watch) whyNot() string {
	if w.broken {
		return "a WATCH was refused, so its block cannot run: " + oneKeyOnly
	}
	return oneKeyOnly
}

func (s *Server) refuseWatch(why string) resp.Reply {
	s.count(causeUnsupported)
	s.log.Info("redisfront: a client has sent a WATCH or a block that is not served", "why", why)
	return resp.Error("UNSUPPORTED " + why)
}

// has reports whether every stride'th argument is the watched key.
func (w *watch) has(db int, args [][]byte, stride int) bool {
	for one := range slices.Chunk(args, stride) {
		if !bytes.Equal(one[0], w.key) {
			return false
		}
	}
	return db == w.db
}

// allows reports whether a command may be in the block. It must only add steps on the watched key, or
// have no effect at all.
func (w *watch) allows(db int, cmd *command, args [][]byte) bool {
	if w.broken {
		return false
	}
	switch cmd.name {
	case "ping", "echo", "time", "unwatch":
		return true
	case "del", "unlink", "exists", "touch", "mget":
		return w.has(db, args[1:], 1)
	case "mset":
		return w.has(db, args[1:], 2)
	case "msetnx":
		return len(args) == 3 && w.has(db, args[1:2], 1)
	case "eval", "evalsha", "eval_ro", "evalsha_ro":
		keys, _ := keyop.ParseInt(args[2]) // with a wrong number the script does not run
		return w.has(db, args[3:][:min(max(keys, 0), int64(len(args)-3))], 1)
	}
	_, onOneKey := keyop.Lookup(args[0])
	return onOneKey && w.has(db, args[1:2], 1)
}

// runWatched runs the steps of a block if the watched key is unchanged. If ran is false, EXEC has that reply.
//
// A failure is the reply of each command, as in any block. phpredis would take an error of EXEC itself
// for a conflict, and its caller would repeat a write that may have been made.
func (c *conn) runWatched(w *watch) (reply resp.Reply, ran bool) {
	if w.broken {
		return resp.Error("EXECABORT Transaction discarded because of previous errors."), false
	}
	empty := len(c.p.batch.Steps) == 0
	switch err := c.p.batch.RunWatched(c.databases[w.db](), w.key, w.read); {
	case errors.Is(err, cluster.ErrChanged):
		return resp.Reply{Type: resp.TypeNullArray}, false
	case err != nil && empty:
		return c.failure(err), false
	}
	return resp.Reply{}, true
}
