package local

import (
	"hash/maphash"
	"sync/atomic"
)

// index is a hash table of records that is read without a lock. It has one writer at a time.
// A sync.Map would make a hit slower, because it hashes and compares keys through an interface.
type index[K comparable, V any] struct {
	seed    maphash.Seed
	buckets atomic.Pointer[buckets[K, V]]
	count   int
}

// buckets has the first link of each chain. Its length is a power of two.
type buckets[K comparable, V any] []atomic.Pointer[link[K, V]]

// link keeps its successor when it is removed, so a reader that stands on it still finds the rest of the chain.
type link[K comparable, V any] struct {
	key    K
	record *record[V]
	next   atomic.Pointer[link[K, V]]
}

func newIndex[K comparable, V any]() *index[K, V] {
	x := &index[K, V]{seed: maphash.MakeSeed()}
	x.buckets.Store(&buckets[K, V]{{}})
	return x
}

func (x *index[K, V]) hash(key K) uint64 { return maphash.Comparable(x.seed, key) }

// find returns the link of a key and what points to it. Without one, it returns nil and the end of the key's chain.
func (x *index[K, V]) find(in buckets[K, V], key K) (*link[K, V], *atomic.Pointer[link[K, V]]) {
	from := &in[maphash.Comparable(x.seed, key)&uint64(len(in)-1)]
	for {
		l := from.Load()
		if l == nil || l.key == key {
			return l, from
		}
		from = &l.next
	}
}

// get returns the record of a key, or nil.
func (x *index[K, V]) get(key K) *record[V] {
	l, _ := x.find(*x.buckets.Load(), key)
	if l == nil {
		return nil
	}
	return l.record
}

// visitPart calls f for the records in one of so many parts of the index. Like get, it needs no lock.
func (x *index[K, V]) visitPart(part, parts int, f func(K, *record[V])) {
	all := *x.buckets.Load()
	for i := part; i < len(all); i += parts {
		for l := all[i].Load(); l != nil; l = l.next.Load() {
			f(l.key, l.record)
		}
	}
}

// add gives a key its record. A reader finds the old one until it finds the new one.
func (x *index[K, V]) add(key K, r *record[V]) {
	old, from := x.find(*x.buckets.Load(), key)
	l := &link[K, V]{key: key, record: r}
	if old != nil {
		l.next.Store(old.next.Load())
		from.Store(l)
		return
	}
	from.Store(l)
	x.count++
	if 2*x.count > len(*x.buckets.Load()) {
		x.grow()
	}
}

// grow makes new links, because readers may still follow the old ones.
func (x *index[K, V]) grow() {
	old := *x.buckets.Load()
	larger := make(buckets[K, V], 2*len(old))
	for i := range old {
		for l := old[i].Load(); l != nil; l = l.next.Load() {
			_, end := x.find(larger, l.key)
			end.Store(&link[K, V]{key: l.key, record: l.record})
		}
	}
	x.buckets.Store(&larger)
}

// remove returns the record that the key had, or nil.
func (x *index[K, V]) remove(key K) *record[V] {
	l, from := x.find(*x.buckets.Load(), key)
	if l == nil {
		return nil
	}
	from.Store(l.next.Load())
	x.count--
	return l.record
}
