// Package recent provides a map of bounded size that evicts its least recently used entries.
package recent

import lru "github.com/hashicorp/golang-lru/v2"

// Map is an LRU cache that is safe for concurrent use. It hides golang-lru's generic Cache behind an interface, because Go
// would compile a field of that type again in each package that can reach it, including those of applications.
type Map[K comparable, V any] interface {
	Add(key K, value V) (evicted bool)
	ContainsOrAdd(key K, value V) (found, evicted bool)
	Get(key K) (value V, found bool)
	Peek(key K) (value V, found bool)
	Remove(key K) (found bool)
}

// New returns a Map that holds up to size entries, and at least one.
func New[K comparable, V any](size int) Map[K, V] {
	m, _ := lru.New[K, V](max(size, 1)) // fails only for a size below 1
	return m
}
