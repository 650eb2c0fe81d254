package datadir

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ends"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// Memory holds the parts of a node's in-memory state that a snapshot saves and restores.
type Memory struct {
	Store  *cache.Store
	Caches *registry.Registry
	Slots  *slots.Slots
	Clock  *hlc.Clock
	Ends   *ends.Table
}

// The frames of a snapshot hold records, in the order below. Each record begins with one of these numbers, and none
// spans two frames. A released format never changes.
const (
	recordSnapshot = iota + 1 // the first record: the snapshot's ID and the node's clock
	recordCache               // a cache's name and generation; caches are numbered from 1, and 0 is cache.AnyCache
	recordTag                 // an invalidated tag
	recordEntry               // a value or a tombstone
	recordSlot                // the state of a slot, after its entries
	recordEnd                 // ended sessions
	recordReserve             // a cache's memory reserve, right after its recordCache
)

// frameBytes is how full a frame gets before it is written.
const frameBytes = 128 << 10

// saver collects records. After an error it writes nothing more.
type saver struct {
	w   *frameWriter
	b   []byte
	err error
}

// begin starts a record. The caller appends the rest of it to b.
func (s *saver) begin(numbers ...uint64) {
	if len(s.b) >= frameBytes {
		s.flush()
	}
	s.b = appendNumbers(s.b, numbers...)
}

func (s *saver) flush() {
	if s.err == nil {
		s.err = s.w.write(s.b)
	}
	s.b = s.b[:0]
}

func cacheInSnapshot(number uint32) uint64 {
	if number == cache.AnyCache {
		return 0
	}
	return uint64(number) + 1
}

// save writes the node's state as a snapshot, one slot at a time, and returns the number of values. The node must no
// longer receive requests. The saved TTLs count from now.
func (m *Memory) save(w *frameWriter, snapshotID uint64, now time.Duration) (values int, err error) {
	s := &saver{w: w}
	s.begin(recordSnapshot, snapshotID, m.Clock.Now())
	for _, ns := range m.Caches.All() {
		g := m.Caches.Of(ns.Number)
		s.begin(recordCache, g.Count, uint64(g.Raiser))
		s.b = codec.AppendString(s.b, ns.Name)
		if part := m.Caches.ReserveToSave(ns); part > 0 {
			s.begin(recordReserve, math.Float64bits(part))
		}
	}
	var tags []cache.CacheTag
	for shard := range cache.TagShards {
		tags = m.Store.AppendTags(tags[:0], shard, 0, 0)
		s.tags(tags)
	}
	s.tags(m.Store.AppendTagWatermarks(nil, 0))
	var items []cache.Item
	var buffer cache.Buffer
	for num := 0; num < cache.Slots && s.err == nil; num++ {
		var state protocol.Saved
		m.Slots.Look(num, func(slot *protocol.Slot) {
			state, items = slot.Save(), items[:0]
			if slot.Holds() {
				items = m.Store.AppendBuffered(items, num, &buffer)
			}
		})
		for i := range items {
			if s.entry(&items[i], now); !items[i].Entry.Tombstone {
				values++
			}
		}
		s.slot(num, state, m.Store.Floors(num), m.Store.ForgottenDeletions(num))
	}
	for _, r := range m.Ends.Since(0) {
		s.end(r)
	}
	s.flush()
	return values, s.err
}

func (s *saver) tags(list []cache.CacheTag) {
	for _, t := range list {
		s.begin(recordTag, cacheInSnapshot(t.Cache), t.Hash, t.Version)
	}
}

func (s *saver) entry(it *cache.Item, now time.Duration) {
	e := &it.Entry
	var left time.Duration // the remaining TTL, or 0 if the entry never expires
	if e.Expires != 0 {
		left = max(e.Expires-now, 1)
	}
	s.begin(recordEntry, bits(e.Tombstone, e.Negative, e.RaisesFloor, e.AfterDelete, e.Pinned), cacheInSnapshot(it.Ref.Cache), uint64(left))
	for _, x := range []uint64{it.Ref.Hash, e.Version, e.Generation} {
		s.b = binary.BigEndian.AppendUint64(s.b, x)
	}
	s.b = appendNumbers(appendNumbers(s.b, uint64(len(e.Tags))), e.Tags...)
	s.b = codec.AppendString(codec.AppendString(s.b, it.Ref.Key), e.Value)
}

func (s *saver) slot(num int, x protocol.Saved, floors cache.Floors, deletions []cache.Watermark) {
	s.begin(recordSlot, uint64(num), x.Term.Count, uint64(x.Term.Raiser), x.Known, x.Origin.Since, bits(x.Origin.Lost), floors.Rest)
	s.watermarks(floors.Caches)
	s.watermarks(deletions)
	s.b = appendNumbers(s.b, uint64(len(x.Ancestors)))
	for _, a := range x.Ancestors {
		s.b = appendNumbers(s.b, a.Term.Count, uint64(a.Term.Raiser), uint64(a.Holder))
	}
}

func (s *saver) watermarks(list []cache.Watermark) {
	s.b = appendNumbers(s.b, uint64(len(list)))
	for _, w := range list {
		s.b = appendNumbers(s.b, cacheInSnapshot(w.Cache), w.Version)
	}
}

func (s *saver) end(r ends.Record) {
	s.begin(recordEnd, r.Tag, r.Only, r.Version, uint64(len(r.Spared)))
	for _, x := range r.Spared {
		s.b = appendNumbers(s.b, x.Hash, x.EndedAt)
	}
}
