//go:build long

package protocol

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

// storeCluster is four slots on real stores. It is for cases with two keys, which the search lacks.
type storeCluster struct {
	now               time.Duration
	nodes             map[Member]*node
	messages, fetches []func()
	answers           map[Call]Answer
}

func newStoreCluster(t *testing.T) *storeCluster {
	c := &storeCluster{now: time.Second, nodes: make(map[Member]*node), answers: make(map[Call]Answer)}
	for m := Member(1); m <= 4; m++ {
		store, err := cache.New(cache.Config{Clock: func() time.Duration { return c.now }})
		if err != nil {
			t.Fatal(err)
		}
		store.Close() // its sweeper would read c.now
		c.nodes[m] = newNode(m, new(scenario).limits(), false)
		c.nodes[m].shared.Memory = store
	}
	return c
}

// do gives a member an event, and queues what follows.
func (c *storeCluster) do(m Member, event func(*Slot, *Out)) {
	var out Out
	event(&c.nodes[m].slot, &out)
	for _, a := range out.Answers {
		c.answers[a.Call] = a
	}
	for _, e := range out.Messages {
		c.messages = append(c.messages, func() {
			c.do(e.To, func(s *Slot, out *Out) { s.Handle(m, &e.Message, c.now, out) })
		})
	}
	for _, f := range out.Fetches {
		c.fetches = append(c.fetches, func() {
			giver := c.nodes[f.From]
			p := &Piece{Items: giver.slot.Content(c.now), Floor: giver.shared.Memory.Floors(0), Last: true}
			c.do(m, func(s *Slot, out *Out) { s.Fetched(f, p, c.now, out) })
		})
	}
}

func (c *storeCluster) deliverMessages() {
	for ; len(c.messages) > 0; c.messages = c.messages[1:] {
		c.messages[0]()
	}
}

func (c *storeCluster) settle() {
	for c.deliverMessages(); len(c.fetches) > 0; c.deliverMessages() {
		c.messages, c.fetches = c.fetches, nil
	}
}

func (c *storeCluster) place(holders ...Member) {
	all := []Member{1, 2, 3}
	table := &Table{
		Digest: uint64(holders[0]), Members: all, Active: all, Reach: all, Lost: -1,
		Place: func(int) []Member { return holders },
	}
	for _, m := range all {
		c.do(m, func(s *Slot, out *Out) { s.Switch(table, false, c.now, out) })
	}
}

// see gives one member a table. The first of its members owns the slot, and the next ones back it up.
func (c *storeCluster) see(m Member, backups int, stranger bool, members ...Member) {
	table := &Table{
		Digest: sumOf(members), Members: members, Active: members, Reach: members, Lost: -1,
		Place: func(int) []Member { return members[:min(backups+1, len(members))] },
	}
	c.do(m, func(s *Slot, out *Out) { s.Switch(table, stranger, c.now, out) })
}

// 2 confirms a write of its backup 4, and drops 4. Another write delays the next term, and then 2 loses the
// slot. 4's copy still counts, and 2 and 3 have evicted the write. So 4 must have it.
func TestSlotIsLostBeforeTheNextTerm(t *testing.T) {
	const write, read = 1, 2
	c := newStoreCluster(t)
	key, other := cache.Ref{Hash: cache.Slots, Key: "key"}, cache.Ref{Hash: 2 * cache.Slots, Key: "other"}
	set := func(call Call, ref cache.Ref, value string) {
		w := WriteCall{Call: call, Ref: ref, Value: []byte(value), Deadline: never}
		c.do(2, func(s *Slot, out *Out) { s.Write(w, c.now, out) })
	}
	for m := Member(2); m <= 4; m++ {
		c.see(m, 2, false, 2, 3, 4)
	}
	c.settle()
	c.nodes[2].slot.lender.oldLeasesEnd = 0
	set(0, key, "old")
	c.settle()

	set(write, key, "new")
	c.settle()
	set(0, other, "other")
	c.see(2, 2, false, 2, 3)
	c.messages = nil
	for m := Member(2); m <= 3; m++ {
		mem := c.nodes[m].shared.Memory
		mem.Drop(key, cache.OwnedOnly)
		mem.RaiseFloors(0, floorOf(c.answers[write].Version))
	}
	for m := Member(1); m <= 4; m++ {
		c.see(m, 2, true, 1, 2, 3, 4)
	}
	c.settle()

	c.do(1, func(s *Slot, out *Out) { s.Get(Get{Call: read, From: 1, Ref: key, Deadline: never}, c.now, out) })
	if wrote, got := c.answers[write].Status, c.answers[read]; wrote != Written || string(got.Value) != "new" {
		t.Errorf("the Set ends with %v, and the Get with %v %q; want written and the new value", wrote, got.Status, got.Value)
	}
}

// Owner 2 confirms a Delete. It then removes its
// backup 3 from the table, is paused before the next term begins, and drops its own copy. The copy on node 3 has the
// same term and takes its place, so it must contain the deletion.
func TestCopyIsDroppedBeforeTheNextTerm(t *testing.T) {
	const deletion, read = 1, 2
	c := newStoreCluster(t)
	key, other := cache.Ref{Hash: cache.Slots, Key: "key"}, cache.Ref{Hash: 2 * cache.Slots, Key: "other"}
	write := func(w WriteCall) {
		w.Deadline = never
		c.do(2, func(s *Slot, out *Out) { s.Write(w, c.now, out) })
	}
	for m := Member(2); m <= 4; m++ {
		c.see(m, 2, false, 2, 4, 3)
	}
	c.settle()
	c.nodes[2].slot.lender.oldLeasesEnd = 0
	write(WriteCall{Ref: key, Value: []byte("old")})
	c.settle()

	write(WriteCall{Call: deletion, Ref: key, Op: OpDelete})
	c.settle()
	write(WriteCall{Ref: other, Value: []byte("other")})
	c.see(2, 2, false, 2, 4)
	c.messages = nil
	c.do(2, (*Slot).Forget)
	c.see(2, 2, true, 2)
	c.see(3, 2, false, 3)
	for m := Member(2); m <= 3; m++ {
		c.see(m, 2, true, 2, 3)
	}
	c.settle()

	c.do(2, func(s *Slot, out *Out) { s.Get(Get{Call: read, From: 2, Ref: key, Deadline: never}, c.now, out) })
	if deleted, got := c.answers[deletion].Status, c.answers[read]; deleted != Written || got.Status != Missing {
		t.Errorf("the Delete ends with %v, and the Get with %v %q; want written and missing", deleted, got.Status, got.Value)
	}
}

// A deferred write expires between the grant and the fetch. Another key has raised the floor above
// it before, so the floor does not show the loss. The backup's older value must not take its place.
func TestEntryLostUnderAHighFloor(t *testing.T) {
	t.Run("a fetched copy", func(t *testing.T) { loseUnderHighFloor(t, false) })
	t.Run("the taker's own copy", func(t *testing.T) { loseUnderHighFloor(t, true) })
}

// slowList is a Memory in which time passes before a slot is listed.
type slowList struct {
	Memory
	now *time.Duration
}

func (m slowList) AppendSlot(dst []cache.Item, slot int, kinds cache.Kinds) []cache.Item {
	*m.now += 60 * time.Millisecond
	return m.Memory.AppendSlot(dst, slot, kinds)
}

func (m slowList) AppendWithoutValues(dst []cache.Item, slot int, kinds cache.Kinds) []cache.Item {
	return m.AppendSlot(dst, slot, kinds)
}

func loseUnderHighFloor(t *testing.T, own bool) {
	const deferred, read = 1, 2
	c := newStoreCluster(t)
	key, other := cache.Ref{Hash: cache.Slots, Key: "key"}, cache.Ref{Hash: 2 * cache.Slots, Key: "other"}
	set := func(call Call, ref cache.Ref, value string, ttl time.Duration) {
		w := WriteCall{Call: call, Ref: ref, Value: []byte(value), TTL: ttl, Deadline: never}
		c.do(1, func(s *Slot, out *Out) { s.Write(w, c.now, out) })
	}
	if own {
		c.place(1, 2, 3)
	} else {
		c.place(1, 2)
	}
	c.settle()
	set(0, key, "old", 0)
	set(0, other, "old", 0)
	c.settle()

	set(deferred, key, "new", 50*time.Millisecond)
	set(0, other, "new", time.Nanosecond)
	if own { // 3 gets both writes in time, and 2 does not
		c.messages[1]()
		c.messages[3]()
		c.nodes[3].shared.Memory = slowList{c.nodes[3].shared.Memory, &c.now}
	}
	c.now += time.Millisecond
	c.place(3, 1)
	c.deliverMessages()
	c.now += 60 * time.Millisecond
	c.settle()

	c.do(3, func(s *Slot, out *Out) { s.Get(Get{Call: read, From: 3, Ref: key, Deadline: never}, c.now, out) })
	if wrote, got := c.answers[deferred].Status, c.answers[read]; wrote != Written || got.Status != Missing {
		t.Errorf("the Set ends with %v, and the Get with %v %q; want written and missing", wrote, got.Status, got.Value)
	}
}

func TestRepeatedPieceHidesNoLoss(t *testing.T) {
	one, two := Item{Ref: cache.Ref{Hash: 1}}, Item{Ref: cache.Ref{Hash: 2}}
	for _, again := range [][]Item{{one}, {one, two}} {
		var g grant
		g.Have.Count = 2
		if g.tally(&Piece{Items: []Item{one}}) || g.tally(&Piece{Items: again, Last: true}) != (len(again) < 2) {
			t.Errorf("%d of 2 entries have come, and %d are counted", len(again), g.fetched)
		}
	}
}
