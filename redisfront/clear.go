package redisfront

import (
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/redisfront/internal/keyspace"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// maxTags limits the tags of one PEERCACHE.INVALIDATE, because each tag costs a message to all members.
const maxTags = 1024

func (c *conn) flushDB(args [][]byte) resp.Reply { return c.flush(args[1:], c.database()) }

func (c *conn) flushAll(args [][]byte) resp.Reply {
	var spaces []*keyspace.Space
	for _, open := range c.databases {
		spaces = append(spaces, open()...)
	}
	return c.flush(args[1:], spaces)
}

func isFlushMode(options [][]byte) bool {
	return len(options) == 0 || len(options) == 1 && (hasOption(options, "sync") || hasOption(options, "async"))
}

// flush clears the given caches concurrently, so that their timeouts do not add up.
func (c *conn) flush(options [][]byte, spaces []*keyspace.Space) resp.Reply {
	if !isFlushMode(options) {
		return errSyntax
	}
	for _, s := range spaces {
		if err := c.agreement.undisputed(s.DB, nil); err != nil {
			return c.failure(err)
		}
	}
	var all errgroup.Group
	for _, s := range spaces {
		all.Go(func() error { return s.Core().Clear(c.calls) }) // Clear times out once a failover's time has passed
	}
	return c.done(all.Wait())
}

// patternSpace returns the cache of the selected database's pattern whose Match is match, or nil and an error reply.
func (c *conn) patternSpace(match []byte) (*keyspace.Space, resp.Reply) {
	i := slices.IndexFunc(c.patterns, func(p Pattern) bool { return p.DB == c.db && p.Match == string(match) })
	if i < 0 {
		return nil, errorf("ERR unknown pattern '%s' in database %d: see PEERCACHE.PATTERNS", quote(match), c.db)
	}
	prefix := []byte(c.patterns[i].prefix())
	if err := c.agreement.undisputed(c.db, prefix); err != nil {
		return nil, c.failure(err)
	}
	return c.database().Find(prefix), resp.Reply{}
}

func (c *conn) clearPattern(args [][]byte) resp.Reply {
	s, problem := c.patternSpace(args[1])
	if s == nil {
		return problem
	}
	return c.done(s.Core().Clear(c.calls))
}

func (c *conn) invalidate(args [][]byte) resp.Reply {
	s, problem := c.patternSpace(args[1])
	switch {
	case s == nil:
		return problem
	case len(args[2:]) > maxTags:
		return c.tooLarge("PEERCACHE.INVALIDATE may have 1024 tags")
	case hasOption(args[2:], ""):
		return resp.Error("ERR a tag is empty")
	}
	return c.done(s.Core().InvalidateTags(c.calls, asStrings(args[2:])...))
}

func (c *conn) listPatterns([][]byte) resp.Reply {
	var items []resp.Reply
	for _, p := range c.patterns {
		if p.DB == c.db {
			items = append(items, text(p.text()))
		}
	}
	return resp.Array(items...)
}
