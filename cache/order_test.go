package cache

import (
	"testing"
)

type testOrder struct {
	order
	made madeRecords
}

// orderOf returns an order with n records, and the records in the order in which they came.
// Their hashes start at 1.
func orderOf(n int) (*testOrder, []*record) {
	o := &testOrder{made: madeRecords{}}
	o.find = o.made.find
	list := make([]*record, n)
	for i := range list {
		list[i] = o.made.add(uint64(i + 1))
		o.add(list[i])
	}
	return o, list
}

func touch(list ...*record) {
	for _, r := range list {
		r.touch()
	}
}

// evict removes the next record as shard.evictKind does.
func (o *order) evict() *record {
	for {
		r := o.next(nil)
		if r == nil || !r.touched() {
			if r != nil {
				o.evicted(r, 0)
				o.remove(r)
			}
			return r
		}
		o.promote(r)
	}
}

func TestOrderEvictsTheOldest(t *testing.T) {
	o, list := orderOf(5)
	o.refresh(list[0])
	o.replace(list[1], list[1])
	for _, want := range []int{2, 3, 4, 0, 1} {
		if r := o.evict(); r != list[want] {
			t.Fatalf("record %d was evicted, want %d", r.hash, list[want].hash)
		}
	}
	if r := o.evict(); r != nil {
		t.Errorf("record %d was evicted from an empty order", r.hash)
	}
}

// Even a long scan does not evict records that were read.
func TestScansDoNotEvictFrequentRecords(t *testing.T) {
	o, list := orderOf(100)
	wanted := list[:60]
	touch(wanted...)
	for i := range 10_000 {
		o.evict()
		o.add(o.made.add(uint64(1000 + i)))
	}
	for _, r := range wanted {
		if r.queue == recent || !o.has(r) {
			t.Fatalf("the scan evicted record %d", r.hash)
		}
	}
}

// Records that are still read stay. Records that were read once are evicted in the end.
func TestOrderEvictsRecordsNoLongerRead(t *testing.T) {
	o, list := orderOf(100)
	touch(list[:50]...)
	still := list[:10]
	for i := range 2000 {
		touch(still...)
		o.evict()
		r := o.made.add(uint64(1000 + i))
		o.add(r)
		touch(r)
	}
	for i, r := range list {
		if in := o.has(r); in != (i < len(still)) {
			t.Errorf("record %d is still in the order: %v", r.hash, in)
		}
	}
}

// A record that returns soon after its eviction counts as frequent. The queue that evicted
// it gets more room, within the bounds.
func TestOrderAdapts(t *testing.T) {
	o, list := orderOf(90)
	for _, r := range list[:30] { // frequent
		o.promote(r)
	}
	comesBack := func(r *record) {
		again := o.made.add(r.hash)
		o.add(again)
		if again.queue != frequent {
			t.Fatal("a record that returned was added as a new one")
		}
	}
	for range 300 {
		was := o.recentTarget
		r := o.evict()
		q := r.queue
		comesBack(r)
		switch {
		case q == recent && o.recentTarget < was:
			t.Fatalf("a recent record returned, and the target of recent fell to %v from %v", o.recentTarget, was)
		case q != recent && o.recentTarget > was:
			t.Fatalf("a frequent record returned, and the target of recent rose to %v from %v", o.recentTarget, was)
		case o.recentTarget < minRecent*90-1 || o.recentTarget > maxRecent*90+1:
			t.Fatalf("the target of recent is %v of 90 records", o.recentTarget)
		}
	}
}

// next never returns the record to keep, whatever its position.
func TestOrderNeverEvictsTheRecordToKeep(t *testing.T) {
	for at := range 6 {
		o, list := orderOf(6)
		for _, r := range list[3:] {
			o.promote(r)
		}
		keep := list[at]
		for range 5 {
			r := o.next(keep)
			if r == nil || r == keep {
				t.Fatalf("next(record %d) = %v", keep.hash, r)
			}
			o.remove(r)
		}
		if r := o.next(keep); r != nil {
			t.Errorf("next(record %d) = record %d, want nil", keep.hash, r.hash)
		}
		if r := o.next(nil); r != keep {
			t.Errorf("next(nil) does not return record %d", keep.hash)
		}
	}
}
