package redisfront

import (
	"errors"
	"fmt"
	"slices"

	"github.com/peercache/peercache/internal/redis/glob"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/keyspace"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

const (
	// A page with MATCH or TYPE looks at minFiltered keys at least, because most may not match.
	defaultCount = 10
	minFiltered  = 1000
	maxCount     = 10000

	// maxGlob bounds the time that a pattern takes for one key if it backtracks.
	maxGlob = 1024
)

// page returns one page of the selected database. A nil pattern matches all keys.
func (c *conn) page(cursor uint64, pattern []byte, count int) (keys [][]byte, next uint64, problem resp.Reply) {
	if len(pattern) > maxGlob {
		return nil, 0, c.tooLarge(fmt.Sprintf("a pattern may have %d bytes", maxGlob))
	}
	if err := c.agreement.undisputed(c.db, glob.Prefix(pattern)); err != nil {
		return nil, 0, c.failure(err)
	}
	keys, next, err := c.database().Scan(c.runner.Context(), cursor, pattern, count)
	switch {
	case errors.Is(err, keyspace.ErrCursor):
		problem = resp.Error("ERR invalid cursor")
	case errors.Is(err, keyspace.ErrSlowPattern):
		problem = c.tooLarge(fmt.Sprintf("a pattern may take %v for one page of keys", keyspace.MaxMatching))
	case err != nil:
		problem = c.failure(err)
	}
	return keys, next, problem
}

type scanOptions struct {
	pattern []byte
	kind    *string // of TYPE
	count   int
}

func parseScanOptions(args [][]byte) (o scanOptions, problem resp.Reply) {
	o.count = defaultCount
	for option := range slices.Chunk(args, 2) {
		switch name := word(option[0]); {
		case len(option) < 2:
			return o, errSyntax
		case name == "match":
			o.pattern = append([]byte{}, option[1]...)
		case name == "type":
			kind := word(option[1])
			o.kind = &kind
		case name != "count":
			return o, errSyntax
		default:
			n, ok := keyop.ParseInt(option[1])
			if !ok {
				return o, errInteger
			}
			if o.count = int(min(max(n, 0), maxCount)); n < 1 {
				return o, errSyntax
			}
		}
	}
	if o.pattern != nil && string(o.pattern) != "*" || o.kind != nil {
		o.count = max(o.count, minFiltered)
	}
	return o, problem
}

func (c *conn) scan(args [][]byte) resp.Reply {
	cursor, ok := keyop.ParseCursor(args[1])
	if !ok {
		return resp.Error("ERR invalid cursor")
	}
	o, problem := parseScanOptions(args[2:])
	if failed(problem) {
		return problem
	}
	keys, next, problem := c.page(cursor, o.pattern, o.count)
	if failed(problem) {
		return problem
	}
	var types resp.Reply
	if o.kind != nil {
		if types = (spread{1, sameCommand, 0, list}).run(c, []byte("type"), keys); failed(types) {
			return types
		}
	}
	items := make([]resp.Reply, 0, len(keys))
	for i, key := range keys {
		if o.kind == nil || string(types.Items[i].Bytes) == *o.kind && *o.kind != "none" {
			items = append(items, resp.Bulk(key))
		}
	}
	reply := resp.Array(text(fmt.Sprint(next)), resp.Array(items...))
	if !c.p.batch.Hold(reply.Size()) {
		return c.noMemory()
	}
	return reply
}

func (c *conn) keys(args [][]byte) resp.Reply {
	var items []resp.Reply
	pattern, size := append([]byte{}, args[1]...), 0
	for cursor := uint64(0); ; {
		keys, next, problem := c.page(cursor, pattern, maxCount)
		if failed(problem) {
			return problem
		}
		before := size
		for _, key := range keys {
			items = append(items, resp.Bulk(key))
			size += items[len(items)-1].Size()
		}
		switch {
		case size > c.o.MaxCommand:
			return c.replyTooLarge()
		case !c.p.batch.Hold(size - before):
			return c.noMemory()
		case next == 0:
			return resp.Array(items...)
		}
		cursor = next
	}
}

// dbSize also counts the keys that a longer prefix hides, because it does not look at any key.
func (c *conn) dbSize([][]byte) resp.Reply {
	if err := c.agreement.undisputed(c.db, nil); err != nil {
		return c.failure(err)
	}
	var caches []string
	for _, s := range c.database() {
		caches = append(caches, s.Cache.Name())
	}
	count, err := c.database().Find(nil).Core().CountKeys(c.runner.Context(), caches)
	if err != nil {
		return c.failure(err)
	}
	return resp.Int(count)
}
