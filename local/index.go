package local

import (
	"hash/maphash"
	"sync/atomic"
)

// index is a hash table of records that is read without a lock. It has one writer at a time.
// A sync.Map would make a hit slower, because it hashes and compares keys through an interface.
type index struct {
	seed    maphash.Seed // of anyKey.hash
	buckets atomic.Pointer[buckets]
	count   int
}

// buckets has the first link of each chain. Its length is a power of two.
type buckets []atomic.Pointer[link]

// link keeps its successor when it is removed, so a reader that stands on it still finds the rest of the chain.
type link struct {
	hash   uint64
	record *record
	next   atomic.Pointer[link]
}

func (x *index) init() {
	x.seed = maphash.MakeSeed()
	x.buckets.Store(&buckets{{}})
}

// chain returns what points to the first link that may have a hash.
func (x *index) chain(hash uint64) *atomic.Pointer[link] {
	all := *x.buckets.Load()
	return &all[hash&uint64(len(all)-1)]
}

// get returns the record of a key, or nil.
func (x *index) get(key anyKey) *record {
	for l := x.chain(key.hash).Load(); l != nil; l = l.next.Load() {
		if l.hash == key.hash && l.record.key == key {
			return l.record
		}
	}
	return nil
}

// visitPart calls f for the records in one of so many parts of the index. Like get, it needs no lock.
func (x *index) visitPart(part, parts int, f func(*record)) {
	all := *x.buckets.Load()
	for i := part; i < len(all); i += parts {
		for l := all[i].Load(); l != nil; l = l.next.Load() {
			f(l.record)
		}
	}
}

// placeOf returns what points to the link of a record that is in the index.
func (x *index) placeOf(r *record) *atomic.Pointer[link] {
	from := x.chain(r.key.hash)
	for from.Load().record != r {
		from = &from.Load().next
	}
	return from
}

// replace gives a key its record. A reader finds the old one, which may be nil, until it finds the new one.
func (x *index) replace(old, r *record) {
	if old != nil {
		from := x.placeOf(old)
		from.Store(newLink(r, from.Load().next.Load()))
		return
	}
	first := x.chain(r.key.hash)
	first.Store(newLink(r, first.Load()))
	x.count++
	if 2*x.count > len(*x.buckets.Load()) {
		x.grow()
	}
}

func newLink(r *record, next *link) *link {
	l := &link{hash: r.key.hash, record: r}
	l.next.Store(next)
	return l
}

// grow makes new links, because readers may still follow the old ones.
func (x *index) grow() {
	larger := make(buckets, 2*len(*x.buckets.Load()))
	x.visitPart(0, 1, func(r *record) {
		first := &larger[r.key.hash&uint64(len(larger)-1)]
		first.Store(newLink(r, first.Load()))
	})
	x.buckets.Store(&larger)
}

// remove needs a record that is in the index.
func (x *index) remove(r *record) {
	from := x.placeOf(r)
	from.Store(from.Load().next.Load())
	x.count--
}
