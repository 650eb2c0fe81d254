//go:build long

package protocol

import (
	"testing"

	"github.com/peercache/peercache/cache"
)

// What does not fit into the lists counts against all copies.
func TestFreedFloorsAreBounded(t *testing.T) {
	n := newNode(1, new(scenario).limits(), false)
	for i := range uint64(MaxFreed + 2) {
		n.slot.history.addFreed([]FreedFloor{{Floor: floorOf(i + 1), Except: Ancestor{Term: Term{i + 1, 2}}}})
	}
	if len(n.slot.history.freed) != MaxFreed || n.mem.floor != 2 {
		t.Errorf("%d floors are apart and the slot's is %d, want %d and 2", len(n.slot.history.freed), n.mem.floor, MaxFreed)
	}

	n.slot.table = new(Table)
	for i := range uint64(MaxAncestors + 2) {
		n.slot.history.addAncestors(Ancestor{Term: Term{i + 1, 2}})
	}
	if got := n.slot.history.ancestors; len(got) != MaxAncestors || got[0].Term.Count != MaxAncestors+2 {
		t.Errorf("the ancestors are %v, want the newest %d", got, MaxAncestors)
	}
}

// 1 hands the slot to 2, and all stop. 1 serves alone after its restart, and 2 comes later with its copy.
func TestFreedFloorIsNotSaved(t *testing.T) {
	const read = 1
	c := newStoreCluster(t)
	key := cache.Ref{Hash: cache.Slots, Key: "key"}
	c.place(1)
	c.settle()
	c.nodes[1].slot.lender.oldLeasesEnd = 0
	c.do(1, func(s *Slot, out *Out) { s.Write(WriteCall{Ref: key, Value: []byte("v"), Deadline: never}, c.now, out) })
	c.nodes[1].shared.Memory.RaiseFloors(0, floorOf(c.nodes[1].clock.Now()))
	c.place(2)
	c.settle()

	next := newStoreCluster(t)
	for old, m := range map[Member]Member{1: 3, 2: 4} {
		saved := c.nodes[old].slot.Save()
		items := c.nodes[old].shared.Memory.AppendSlot(nil, 0, cache.OwnedOnly)
		mem := next.nodes[m].shared.Memory
		for _, it := range items {
			if _, err := mem.Put(it.Ref, it.Entry); err != nil {
				t.Fatal(err)
			}
		}
		mem.RaiseFloors(0, c.nodes[old].shared.Memory.Floors(0))
		next.nodes[m].slot.Restore(saved)
	}
	next.see(3, 1, false, 3)
	next.see(3, 1, true, 3, 4)
	next.see(4, 1, true, 3, 4)
	next.settle()

	next.do(3, func(s *Slot, out *Out) { s.Get(Get{Call: read, From: 3, Ref: key, Deadline: never}, next.now, out) })
	if got := next.answers[read]; got.Status != Found {
		t.Errorf("the Get ends with %v", got.Status)
	}
}

// A backup drops its copy after a pause, and gets the next one from the owner. The old floor must not stay
// apart: it would count against the copies that are made from the new one.
func TestFloorEndsApartWithTheNextCopy(t *testing.T) {
	c := newStoreCluster(t)
	c.place(1, 2)
	c.settle()
	backup := c.nodes[2]
	backup.shared.Memory.RaiseFloors(0, floorOf(7))
	c.do(2, (*Slot).Forget)
	for m := Member(1); m <= 3; m++ {
		c.see(m, 1, true, 1, 2, 3)
	}
	c.settle()
	if floor := backup.shared.Memory.Floors(0).Highest(); floor != 7 || len(backup.slot.history.freed) > 0 {
		t.Errorf("the floor is %d and %v are apart, want 7 and none", floor, backup.slot.history.freed)
	}
}
