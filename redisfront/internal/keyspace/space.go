// Package keyspace runs Redis commands on the caches of a node.
//
// space.go finds the cache of a key. batch.go groups commands by key, and together.go runs the groups concurrently:
// sets.go sends the plain writes among them in one call, and runner.go has the workers for the others.
// A unit is the commands on one key that share a call of the cache. unit.go applies them to the key's record, run.go
// chooses the call, and owner.go lets the key's owner run them instead. scan.go lists and purges keys. large.go has the
// rules for large values, and watch.go those of WATCH. guard.go refuses the keys that the nodes route to different caches.
package keyspace

import (
	"strings"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/typedcache"
)

// MaxSpaces is the maximum number of caches in one database, because a SCAN cursor has five bits to number them.
const MaxSpaces = 32

// Space is the cache that holds a database's keys with one prefix.
type Space struct {
	DB          int
	Prefix      string // is stripped from the keys before they are stored in the cache
	Cache       *cluster.Cache[[]byte]
	KeepDeleted bool
	// ReportsTags makes a write fail with an error, instead of being dropped silently, if KeepDeleted refuses it for an
	// invalidated tag and the key itself was not deleted.
	ReportsTags bool
	// OnKey is called with each command's key before the command runs. It must not retain the key.
	OnKey func(key []byte, writes bool)
}

// Core returns the internal implementation of Cache. Its invalidations stop when their context is cancelled, so they
// do not delay closing the server.
func (s *Space) Core() *typedcache.Core { return node.Behind(s.Cache).Core() }

// Database lists the caches of one Redis database, in the same order on all nodes, with longer prefixes first. The
// last one has the empty prefix, and so takes all remaining keys.
type Database []*Space

// Find returns the cache with the longest prefix that matches the key.
func (d Database) Find(key []byte) *Space {
	for _, s := range d[:len(d)-1] {
		if len(key) >= len(s.Prefix) && string(key[:len(s.Prefix)]) == s.Prefix {
			return s
		}
	}
	return d[len(d)-1]
}

// escape is stored in place of the empty key, which a cache refuses. A key that itself begins with escape gets a second
// escape prepended, so that it cannot collide.
const escape = "\x00redis\x00"

// inner converts a client's key to the key in the cache, by stripping the prefix and escaping the rest if needed.
func (s *Space) inner(key []byte) string {
	k := string(key[len(s.Prefix):])
	if k == "" || strings.HasPrefix(k, escape) {
		return escape + k
	}
	return k
}

// outer converts a key in the cache back to the key that clients see.
func (s *Space) outer(key string) []byte {
	return append([]byte(s.Prefix), strings.TrimPrefix(key, escape)...)
}
