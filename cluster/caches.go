package cluster

import (
	"errors"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/typedcache"
)

// Cache is a named cache of values of one type, the same on all nodes. Its
// methods may be called from any goroutine.
type Cache[V any] struct {
	cache *typedcache.Cache[V]
	n     *Node
	cacheRef[V]
	noRowsIsMiss bool // it comes from NewLoadingCache
	lacksLoader  bool // it is of NewLoadingCache, and only GetOrLoad can load
}

// cacheRef lets node.Behind find the cache behind a Cache. Its name keeps it out of the API.
type cacheRef[V any] = node.Ref[typedcache.Cache[V]]

// NewCache opens the cache of that name on a node. Names are 1 to 255 bytes. A cluster has at
// most 4,096 caches. Only those count that were written to, loaded or cleared. A value that
// was stored as another type, and that the Codec cannot decode, is a miss. On one node, a name can
// be opened several times, but only with one type. Tools may also open any cache as []byte, and
// get the encoded values.
//
// For a cache with a loader, use [NewLoadingCache], which has safer defaults.
func NewCache[V any](n *Node, name string, o Options[V]) (*Cache[V], error) {
	if n == nil {
		return nil, errors.New("cluster: NewCache needs a node")
	}
	if err := o.check(); err != nil {
		return nil, err
	}
	return openCache(n, name, o.forNode())
}

// openCache takes options that were checked.
func openCache[V any](n *Node, name string, o typedcache.Options[V]) (*Cache[V], error) {
	c, err := typedcache.NewCache(node.Of(n).Typed, name, o)
	if err != nil {
		return nil, err
	}
	c.Core().Namespace().Counts.IsShared.Store(true)
	return &Cache[V]{cache: c, n: n, cacheRef: node.RefTo(c)}, nil
}

// Name returns the cache's name.
func (c *Cache[V]) Name() string {
	return c.cache.Core().Name()
}

// Stats returns this node's counters for the cache. All handles of a name share them. For a cache
// that nobody has written to yet, see Stats.Unwritten.
func (c *Cache[V]) Stats() CacheStats {
	return cacheStats(node.Of(c.n).Parts(), c.cache.Core().Namespace())
}

// Codec turns values into bytes and back. Its methods are called from many
// goroutines at the same time. Decode must not keep b, nor change it.
type Codec[V any] interface {
	// Append appends the encoded value to dst.
	Append(dst []byte, v V) ([]byte, error)
	Decode(b []byte) (V, error)
}

// AllFields returns a Codec that keeps every exported field, whatever its tags say, and tells nil from empty.
// It is the default of NewLoadingCache, because JSON loses a field with the tag json:"-".
//
// A struct without exported fields, such as a decimal, is stored by its own marshaler. A time keeps its instant
// and its offset, but not its zone's name. An integer with MarshalText or MarshalJSON is read by its name, so a release
// may renumber its constants. If a field cannot be kept, encoding fails with an error that names it. That happens for a
// non-zero unexported field, a func, a cycle, and a type of your own in an interface. Only a loader's value may have a
// named type with methods there, such as pgx's numeric. Each replica then loads one such value itself, to learn the type.
//
// With Options.Load or LoadMany, a stored value that lacks a field of V is loaded again, and is not served if that fails.
// Otherwise the field reads as zero, unless Options.MissOnMismatch is set. So set that if you load only with GetOrLoad.
// A value in JSON is a miss, and so is one of AllFields for a replica that uses JSON. A cache of strings or of
// []byte stores them as they are.
func AllFields[V any]() Codec[V] { return typedcache.AllFields[V]() }
