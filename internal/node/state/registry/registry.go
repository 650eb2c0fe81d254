// Package registry knows the named caches of a cluster. Between nodes a cache has a name. In the
// store and in the protocol it has a number, which this package gives it.
//
//   - registry.go finds a cache by its name or its number.
//   - unlisted.go keeps the counters of caches that nobody has written to yet.
//   - namespace.go is what the node knows of one cache.
//   - generations.go notes the clears of each cache, and the invalidations of tags.
//   - reserves.go keeps parts of the memory for caches.
//   - counts.go counts the calls of each cache, and waiting.go limits those in flight.
package registry

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// MarksCache is the name of the cache in which Change keeps its marks.
const MarksCache = "peercache-changes"

// ErrTooManyCaches says that the registry is full.
var ErrTooManyCaches = errors.New("cluster: too many caches")

// Registry numbers the caches and keeps their generations. It implements
// protocol.Generations.
type Registry struct {
	self  protocol.Member
	clock *hlc.Clock
	store *cache.Store

	mu    sync.Mutex // guards all changes of namespaces and generations
	names sync.Map   // by name: the *Namespace
	// list has the namespaces by number. It only grows.
	list atomic.Pointer[[]*Namespace]
	// reserves are by name, and guarded by mu.
	reserves map[string]reserve
	// digest is the sum of the hashes of all generations.
	digest  atomic.Uint64
	cleared atomic.Pointer[cleared]
	// othersShare says that another node has told of a shared cache of the application.
	othersShare atomic.Bool
	// UnlistedCalls counts the calls for all unlisted caches.
	UnlistedCalls Waiting

	unlistedMu sync.Mutex            // guards unlisted; taken after mu
	unlisted   map[string]*Namespace // by name
}

// New returns an empty registry.
func New(self protocol.Member, clock *hlc.Clock, store *cache.Store) *Registry {
	r := &Registry{self: self, clock: clock, store: store, unlisted: make(map[string]*Namespace), reserves: make(map[string]reserve)}
	r.list.Store(&[]*Namespace{})
	return r
}

// Get returns the cache of that name, or nil.
func (r *Registry) Get(name string) *Namespace {
	s, _ := r.names.Load(name)
	ns, _ := s.(*Namespace)
	return ns
}

// Add returns the cache of that name. It adds the cache if the registry does not have it.
func (r *Registry) Add(name []byte) (*Namespace, error) {
	if s := r.Get(codec.Text(name)); s != nil {
		return s, nil
	}
	if len(name) == 0 || len(name) > codec.MaxCacheName {
		return nil, fmt.Errorf("cluster: the name of a cache has %d bytes, not 1 to %d", len(name), codec.MaxCacheName)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.Get(codec.Text(name)); s != nil {
		return s, nil
	}
	list := r.All()
	if len(list) >= codec.MaxCaches {
		return nil, fmt.Errorf("%w: %d, which is the limit", ErrTooManyCaches, len(list))
	}
	s := newNamespace(string(name), uint32(len(list)), new(Waiting))
	r.applyReserve(s)
	r.publish(s)
	return s, nil
}

// All returns the caches by number. Do not change the list.
func (r *Registry) All() []*Namespace { return *r.list.Load() }

// Numbered returns the cache of that number.
func (r *Registry) Numbered(number uint32) *Namespace { return r.All()[number] }

// Name implements codec.Caches.
func (r *Registry) Name(number uint32) string { return r.Numbered(number).Name }

// Count implements codec.Caches.
func (r *Registry) Count() int { return len(r.All()) }

// Find implements codec.Caches.
func (r *Registry) Find(name []byte, add bool) (number uint32, keys ring.Hasher) {
	s := r.Get(codec.Text(name))
	if s == nil && add {
		s, _ = r.Add(name) // nil: there is no room
	}
	if s == nil {
		return codec.NoCache, keys
	}
	return s.Number, s.Hasher
}
