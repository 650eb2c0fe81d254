package cache

import (
	"math/bits"
	"sync/atomic"
)

// tagTable is a hash table of invalidated tags, with linear probing. Readers take no lock: a bucket is filled before
// its tag becomes visible, and a full table is replaced with a new one. A nil table is empty.
type tagTable []tagPlace

type tagPlace struct {
	tag, version atomic.Uint64
	// stamp has the tag's cache in the lowest cacheBits, and above them the number of its last change.
	// Only writers use it.
	stamp uint64
}

const cacheBits = 17 // enough for AnyCache

func (p *tagPlace) cache() uint32  { return uint32(p.stamp & (1<<cacheBits - 1)) }
func (p *tagPlace) change() uint64 { return p.stamp >> cacheBits }

// place returns the bucket that holds a tag, or the empty bucket where it belongs. Each store has its own multiplier,
// so tags that arrive in the order of another store's table do not cluster.
func (t tagTable) place(tag, multiplier uint64) *tagPlace {
	for i, _ := bits.Mul64(mix(tag*multiplier), uint64(len(t))); ; i++ {
		if i == uint64(len(t)) {
			i = 0
		}
		if x := t[i].tag.Load(); x == tag || x == 0 {
			return &t[i]
		}
	}
}

// tagShard holds one of the TagShards parts of a store's invalidated tags. shardOf assigns a tag to its part.
type tagShard struct {
	table atomic.Pointer[tagTable]
	// tags.mu guards the fields below.
	used    int
	digest  uint64 // the sum of the fingerprints of its tags
	changed uint64 // the value of tags.changes when this shard last changed
}

// fingerprint returns the hash that a tag and its version add to a digest. Nodes compare digests, so the formula must not change.
func (x Tag) fingerprint() uint64 { return mix(x.Hash ^ mix(x.Version)) }

// each yields the occupied buckets of the shard's table.
func (s *tagShard) each(yield func(*tagPlace) bool) {
	t := s.table.Load()
	if t == nil {
		return
	}
	for i := range *t {
		if p := &(*t)[i]; p.tag.Load() != 0 && !yield(p) {
			return
		}
	}
}

// find returns the bucket that holds a tag, or nil.
func (s *tagShard) find(tag, multiplier uint64) *tagPlace {
	if t := s.table.Load(); t != nil {
		if p := t.place(tag, multiplier); p.tag.Load() == tag {
			return p
		}
	}
	return nil
}

// add adds a tag that the shard does not have.
func (s *tagShard) add(x Tag, stamp, multiplier uint64) {
	if t := s.table.Load(); t == nil || 4*(s.used+1) > 3*len(*t) {
		s.rebuild(multiplier, func(*tagPlace) bool { return true })
	}
	s.table.Load().place(x.Hash, multiplier).fill(x, stamp)
	s.used++
	s.digest += x.fingerprint()
}

func (p *tagPlace) fill(x Tag, stamp uint64) {
	p.stamp = stamp
	p.version.Store(x.Version)
	p.tag.Store(x.Hash)
}

// rebuild replaces the table with one that has the tags to keep, and room for more.
func (s *tagShard) rebuild(multiplier uint64, keep func(*tagPlace) bool) {
	t := make(tagTable, 2*s.used+4)
	s.used, s.digest = 0, 0
	for p := range s.each {
		if keep(p) {
			x := Tag{p.tag.Load(), p.version.Load()}
			t.place(x.Hash, multiplier).fill(x, p.stamp)
			s.used++
			s.digest += x.fingerprint()
		}
	}
	s.table.Store(&t)
}
