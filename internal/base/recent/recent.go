// Package recent keeps the entries of a map that were used last.
package recent

import lru "github.com/hashicorp/golang-lru/v2"

// Map is golang-lru's Cache behind an interface. Go would compile a field of that type again in each package that can
// reach it, and so in those of all applications. Its methods may be called from any goroutine.
type Map[K comparable, V any] interface {
	Add(key K, value V) (evicted bool)
	ContainsOrAdd(key K, value V) (found, evicted bool)
	Get(key K) (value V, found bool)
	Peek(key K) (value V, found bool)
	Remove(key K) (found bool)
}

// New returns a map for so many entries, and for one at least.
func New[K comparable, V any](size int) Map[K, V] {
	m, _ := lru.New[K, V](max(size, 1)) // fails only for a size below 1
	return m
}
