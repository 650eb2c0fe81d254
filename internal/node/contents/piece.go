package contents

import (
	"cmp"
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

const (
	pieceBytes = 32 << 10
	// copyBytes is how long a piece of a Copy may get to finish its last slot. A slot that is cut
	// has to be listed and sorted again for each piece.
	copyBytes = 128 << 10
	pieceFor  = 5 * time.Second // how long one may take
)

// list lists a slot's entries. It holds the slot's lock only while it names them, and does
// not copy their bytes. If copier is not 0, that member is sent each change from now on. Then
// the list is empty if this node does not serve the slot.
func (c *Contents) list(w *worker, slot int, copier protocol.Member) []protocol.Item {
	w.held = w.held[:0]
	c.cfg.Slots.Look(slot, func(s *protocol.Slot) {
		if copier == 0 || s.AddStager(copier) {
			w.held = c.cfg.Store.AppendSlot(w.held, slot, cache.OwnedOnly)
		}
	})
	now := c.cfg.Now()
	w.items = w.items[:0]
	for i := range w.held {
		w.items = append(w.items, protocol.ItemOf(w.held[i], now))
	}
	return w.items
}

// cut adds items to the worker's piece, in the order of their hashes and beginning with the
// hash from, until the piece is full. Items of one hash stay together. If some are left, done
// is false and next is the lowest hash of these.
func (w *worker) cut(items []protocol.Item, from uint64, size *int, limit int) (next uint64, done bool) {
	items = slices.DeleteFunc(items, func(it protocol.Item) bool { return it.Ref.Hash < from })
	slices.SortFunc(items, func(a, b protocol.Item) int { return cmp.Compare(a.Ref.Hash, b.Ref.Hash) })
	for i := range items {
		it := &items[i]
		cost := len(it.Ref.Key) + len(it.Value) + 64
		if *size > 0 && *size+cost > limit && (i == 0 || items[i-1].Ref.Hash != it.Ref.Hash) {
			return it.Ref.Hash, false
		}
		*size += cost
		w.piece = append(w.piece, *it)
	}
	return 0, true
}
