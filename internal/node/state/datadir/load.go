package datadir

import (
	"bytes"
	"context"
	"math"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ends"
	"github.com/peercache/peercache/internal/protocol"
)

// read loads a snapshot's records into the store. file is the snapshot ID that the manifest gives, and age is the time
// since the snapshot was saved.
func (im *Image) read(ctx context.Context, r *frameReader, file uint64, age time.Duration) *Fault {
	im.caches, im.savedAt = []uint32{cache.AnyCache}, im.memory.Clock.Uptime()-age
	im.format = r.format
	for first := true; ctx.Err() == nil; first = false {
		b, failed := r.read()
		if failed != nil || len(b) == 0 && !first {
			return failed
		}
		d := codec.NewDecoder(b)
		if first {
			record, name := d.Uvarint(), d.Uvarint()
			if record != recordSnapshot || name != file && !im.readsAside {
				return fault(Damaged, "the file %q is not the one that the note names", r.name)
			}
			im.memory.Clock.Observe(d.Uvarint())
		}
		for d.More() {
			im.record(&d)
		}
		if d.Failed() {
			return r.damaged()
		}
	}
	return startEnded()
}

func startEnded() *Fault { return fault(Interrupted, "the start ended while the node read the file") }

func (im *Image) record(d *codec.Decoder) {
	m := &im.memory
	switch d.Uvarint() {
	case recordCache:
		g := protocol.Generation{Count: d.Uvarint(), Raiser: protocol.Member(d.Uvarint())}
		ns, err := m.Caches.Add(d.Bytes())
		if err != nil {
			d.Fail()
			return
		}
		im.caches = append(im.caches, ns.Number)
		if !im.readsAside {
			m.Caches.Merge(protocol.Scope{Cache: ns.Number}, g)
		}
	case recordReserve:
		im.reserve(d)
	case recordTag:
		m.Caches.MergeTags([]cache.CacheTag{{Cache: im.cache(d), Tag: cache.Tag{Hash: d.Uvarint(), Version: d.Uvarint()}}})
	case recordEntry:
		im.entry(d)
	case recordSlot:
		im.slot(d)
	case recordEnd:
		im.end(d)
	default:
		d.Fail()
	}
}

func (im *Image) cache(d *codec.Decoder) uint32 { return im.caches[d.UpTo(len(im.caches)-1)] }

// reserve reads the memory reserve of the cache in the previous record, and applies it at once, because snapshots are
// merged before the application opens that cache.
func (im *Image) reserve(d *codec.Decoder) {
	number := im.caches[len(im.caches)-1]
	part := math.Float64frombits(d.Uvarint())
	if number == cache.AnyCache || !(part > 0 && part <= 1) {
		d.Fail()
		return
	}
	im.memory.Caches.RestoreReserve(im.memory.Caches.Name(number), part)
}

func (im *Image) entry(d *codec.Decoder) {
	var e cache.Entry
	codec.SetFlags(byte(d.Uvarint()), &e.Tombstone, &e.Negative, &e.RaisesFloor, &e.AfterDelete, &e.Pinned)
	ref, left := cache.Ref{Cache: im.cache(d)}, time.Duration(d.Uvarint())
	ref.Hash, e.Version, e.Generation = d.Uint64(), d.Uint64(), d.Uint64()
	im.tags = im.tags[:0]
	for range d.UpTo(codec.MaxTags) {
		im.tags = append(im.tags, d.Uvarint())
	}
	e.Tags, ref.Key, e.Value = im.tags, codec.Text(d.Bytes()), d.Bytes()
	if d.Failed() {
		return
	}
	if im.readsAside && ref.Cache != cache.AnyCache {
		// Later runs may not know the clears in the set-aside snapshot. Cap the entry's generation (its count of clears), or
		// it would clear everything that those runs have stored.
		e.Generation = min(e.Generation, im.memory.Caches.Of(ref.Cache).Count)
	}
	if !cache.Copies(e.Value) { // the store would keep a reference to the frame's buffer, which is reused
		e.Value = bytes.Clone(e.Value)
	}
	if left != 0 {
		e.Expires = im.savedAt + left
	}
	store := im.memory.Store
	im.memory.Clock.Observe(e.Version)
	if left != 0 && e.Expires <= im.memory.Clock.Uptime() && (im.beganEmpty || !e.RaisesFloor) {
		ref.Key = ""
		im.expired = append(im.expired, cache.Item{Ref: ref, Entry: cache.Entry{Tombstone: true, Version: e.Version, RaisesFloor: e.RaisesFloor}})
		return
	}
	// An expiry at or below 0 lies before this node's start. The store cannot represent it, so the entry is skipped.
	if left == 0 || e.Expires > 0 {
		result, err := store.Put(ref, e)
		if err != nil {
			im.TooLarge++
		} else if result == cache.Stored {
			return
		}
	}
	// The entry was not stored. Raise the slot's floor (watermark), so that no older value from another snapshot returns.
	store.RaiseFloors(int(ref.Hash%cache.Slots), cache.FloorIn(ref.Cache, e.Version))
}

// buryExpired makes sure that no older value from another snapshot replaces the slot's expired entries. Normally it raises
// the slot's floor (watermark), which costs no memory. If the slot began empty, a floor would also reject the other
// snapshot's unrelated entries, so it stores tombstones instead.
func (im *Image) buryExpired(num int, beganEmpty bool) {
	m := &im.memory
	for _, it := range im.expired {
		if beganEmpty {
			it.Entry.Expires = m.Clock.Uptime() + protocol.MaxKeep
			if _, err := m.Store.Put(it.Ref, it.Entry); err == nil {
				continue
			}
		}
		m.Store.RaiseFloors(num, cache.FloorIn(it.Ref.Cache, it.Entry.Version))
	}
	im.expired = im.expired[:0]
}

func (im *Image) slot(d *codec.Decoder) {
	num := d.UpTo(cache.Slots - 1)
	saved := protocol.Saved{
		Term: protocol.Term{Count: d.Uvarint(), Raiser: protocol.Member(d.Uvarint())}, Known: d.Uvarint(),
		Origin: protocol.Origin{Since: d.Uvarint(), Lost: d.Uvarint() != 0},
	}
	im.buryExpired(num, saved.Origin.Lost || im.beganEmpty)
	floors := cache.Floors{Rest: d.Uvarint()}
	if im.format >= 3 {
		floors.Caches = im.watermarks(d, cache.MaxFloors)
	}
	// A zero term means that the node held no copy of the slot. Release 0.3 saved floors for such slots too: ignore them.
	if saved.Term != (protocol.Term{}) {
		im.memory.Store.RaiseFloors(num, floors)
	}
	known := max(im.slots[num].Known, saved.Known)
	if !im.readsAside {
		known = max(known, 1) // every slot has had an owner, also if this node has never heard of its term
	}
	// A set-aside snapshot supplies the slot's state only if the current snapshot has no copy of the slot.
	if im.slots[num].Term == (protocol.Term{}) {
		im.slots[num] = saved
	}
	im.slots[num].Known = known
	im.memory.Store.RaiseWatermarks(num, im.watermarks(d, cache.MaxWatermarks+1))
	if im.format >= 4 {
		im.slots[num].Ancestors = ancestors(d)
	}
	// The set-aside entries may include keys that the slot's earlier copies (ancestors) deleted, so the slot must not claim
	// to descend from those copies.
	if im.readsAside {
		im.slots[num].Ancestors = nil
	}
}

func ancestors(d *codec.Decoder) (list []protocol.Ancestor) {
	for range d.UpTo(protocol.MaxAncestors) {
		term := protocol.Term{Count: d.Uvarint(), Raiser: protocol.Member(d.Uvarint())}
		list = append(list, protocol.Ancestor{Term: term, Holder: protocol.Member(d.Uvarint())})
	}
	return list
}

func (im *Image) watermarks(d *codec.Decoder, most int) (list []cache.Watermark) {
	for range d.UpTo(most) {
		list = append(list, cache.Watermark{Cache: im.cache(d), Version: d.Uvarint()})
	}
	return list
}

func (im *Image) end(d *codec.Decoder) {
	r := ends.Record{Scope: ends.Scope{Tag: d.Uvarint(), Only: d.Uvarint()}, Version: d.Uvarint()}
	for range d.UpTo(ends.MaxSpared) {
		r.Spared = append(r.Spared, ends.Spared{Hash: d.Uvarint(), EndedAt: d.Uvarint()})
	}
	if !d.Failed() {
		im.memory.Ends.Merge([]ends.Record{r})
	}
}
