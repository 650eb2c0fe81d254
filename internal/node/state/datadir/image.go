package datadir

import (
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// Image is a snapshot whose entries have been loaded into the store. The slots do not use them until Restore is called.
type Image struct {
	memory  Memory
	slots   [cache.Slots]protocol.Saved
	caches  []uint32     // maps the snapshot's cache numbers to this node's
	tags    []uint64     // a reused buffer for the tags of the entry that is being read
	expired []cache.Item // tombstones for the expired entries of the slot that is being read
	format  uint16
	savedAt time.Duration
	// readsAside says that a set-aside snapshot is being read, and is added to the entries that are already loaded.
	readsAside bool
	// beganEmpty says that the snapshot's cluster had started empty, and still expected the snapshots of other nodes.
	beganEmpty bool

	TooLarge int // how many values were skipped because they exceed this node's MaxValue
}

// NewImage empties the store, and returns an image without entries.
func NewImage(m Memory) *Image {
	image := &Image{memory: m}
	image.Drop()
	return image
}

// Drop removes all entries from the store. Clears and invalidated tags stay, because they have happened.
func (im *Image) Drop() {
	for num := range cache.Slots {
		im.memory.Store.DropSlot(num, cache.AllKinds)
		// The slot's floor (watermark) would otherwise reject the entries of a snapshot that is merged later.
		im.memory.Store.ResetFloor(num)
	}
}

// Restore makes each slot adopt the loaded entries as its copy. It returns how many values the node has.
func (im *Image) Restore() (values int) {
	for num, state := range &im.slots {
		im.memory.Slots.Visit(num, func(s *protocol.Slot, _ *protocol.Out) { s.Restore(state) })
	}
	return int(im.memory.Store.Stats().Owned.Entries)
}

// isUnmerged reports whether a slot still holds the copy from the snapshot. Merging with the cluster replaces or frees it.
func (im *Image) isUnmerged(num int, s *protocol.Slot) bool {
	return s.Holds() && s.Term() == im.slots[num].Term
}

// Merged reports whether the cluster has merged every slot that was restored from the snapshot.
func (im *Image) Merged() bool {
	merged := true
	for num := 0; num < cache.Slots && merged; num++ {
		im.memory.Slots.Look(num, func(s *protocol.Slot) { merged = !im.isUnmerged(num, s) })
	}
	return merged
}

// DropUnmerged drops the restored slots that the cluster has not merged yet, and returns how many it dropped.
func (im *Image) DropUnmerged() (dropped int) {
	for num := range cache.Slots {
		im.memory.Slots.Visit(num, func(s *protocol.Slot, out *protocol.Out) {
			if im.isUnmerged(num, s) {
				s.Forget(out)
				dropped++
			}
		})
	}
	return dropped
}
