// Package keyspace runs Redis commands on the caches of a node.
//
// space.go finds the cache of a key. batch.go groups commands by key, and together.go runs the groups at the
// same time: sets.go has the plain writes among them, and runner.go the workers for the others.
// unit.go runs the commands of one key on its record, and run.go makes that one call of
// the cache. owner.go lets the key's owner run them instead. scan.go lists keys, and deletes some of them. large.go has the
// rules for large values, and watch.go those of WATCH. guard.go refuses the keys for
// which the nodes have different caches.
package keyspace

import (
	"strings"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/typedcache"
)

// MaxSpaces is the most caches of one database. A cursor of Scan has five bits for them.
const MaxSpaces = 32

// Space is a cache that has the keys with one prefix.
type Space struct {
	DB          int
	Prefix      string // the cache's keys do not have it
	Cache       *cluster.Cache[[]byte]
	KeepDeleted bool
	// ReportsTags makes it an error if KeepDeleted refuses a key that was not deleted, because of a tag.
	ReportsTags bool
	// OnKey learns of each command's key before the command runs. It must not keep the key.
	OnKey func(key []byte, writes bool)
}

// Core returns the cache behind Cache. Its invalidations end with their context, as that of a closed server does.
func (s *Space) Core() *typedcache.Core { return node.Behind(s.Cache).Core() }

// Database has its spaces in an order that is the same on all nodes, longer prefixes first. The
// last prefix is empty.
type Database []*Space

// Find returns the space with the longest prefix that a key has.
func (d Database) Find(key []byte) *Space {
	for _, s := range d[:len(d)-1] {
		if len(key) >= len(s.Prefix) && string(key[:len(s.Prefix)]) == s.Prefix {
			return s
		}
	}
	return d[len(d)-1]
}

// escape stands for the empty key, which a cache refuses. A key that begins with it gets it twice.
const escape = "\x00redis\x00"

// inner returns the key under which the cache has a client's key.
func (s *Space) inner(key []byte) string {
	k := string(key[len(s.Prefix):])
	if k == "" || strings.HasPrefix(k, escape) {
		return escape + k
	}
	return k
}

// outer is the inverse of inner.
func (s *Space) outer(key string) []byte {
	return append([]byte(s.Prefix), strings.TrimPrefix(key, escape)...)
}
