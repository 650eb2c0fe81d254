//go:build long

package protocol

import (
	"testing"

	"github.com/peercache/peercache/cache"
)

// 2 deletes a key during a split. The sides meet, but 2's grant is lost, and 1 serves alone once more.
// The deleted value must not come back when they meet again.
func TestGrantLostWhileSidesMeet(t *testing.T) {
	const read = 1
	c, key := newStoreCluster(t), cache.Ref{Hash: cache.Slots, Key: "key"}
	see := func(m Member, members ...Member) { c.see(m, 1, len(members) > 1, members...) }
	write := func(m Member, op Op) {
		c.settle()
		c.do(m, func(s *Slot, out *Out) {
			s.Write(WriteCall{Op: op, Ref: key, Value: []byte("old"), Deadline: never}, c.now, out)
		})
		c.settle()
	}
	see(1, 1, 2)
	see(2, 1, 2)
	write(1, OpSet)
	see(1, 1)
	see(2, 2)
	write(2, OpDelete)

	see(2, 1, 2)
	see(1, 1, 2)
	for _, deliver := range c.messages { // the Take, but not its answer
		deliver()
	}
	c.messages = nil
	see(1, 1)
	see(1, 1, 2)
	c.settle()

	c.do(1, func(s *Slot, out *Out) { s.Get(Get{Call: read, From: 1, Ref: key, Deadline: never}, c.now, out) })
	if got := c.answers[read]; got.Status != Missing {
		t.Errorf("the Get ends with %v %q, want missing", got.Status, got.Value)
	}
}
