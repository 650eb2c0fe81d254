package slots

import (
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/protocol"
)

// Each write of a new owner waits for all members of its table, because they may have near copies of the last owner.
// The end of the first write's wait begins the second write, before the slot has the table without the leaver.
func TestQueuedWriteDoesNotWaitForAMemberThatIsGone(t *testing.T) {
	const self, leaver protocol.Member = 1, 2
	const now = time.Second // it stands still, so no wait ends by itself
	table := func(members ...protocol.Member) *protocol.Table {
		return &protocol.Table{
			Digest: uint64(len(members)), Members: members, Active: members, Reach: members, MaxNear: time.Minute,
			Place: func(int) []protocol.Member { return []protocol.Member{self} },
		}
	}

	clock := hlc.New(hlc.Host{}, uint64(self))
	store, err := cache.New(cache.Config{Budget: 16 << 20, Clock: clock.Uptime})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	caches := registry.New(self, clock, store)
	number, _ := caches.Find([]byte("cache"), true)
	ref := cache.Ref{Cache: number, Key: "key", Hash: 1}

	var grants []protocol.Message
	var written []string
	act := func(o *Outcome) {
		for i, a := range o.Answers {
			if a.Status != protocol.Written {
				t.Errorf("the %v write has the status %v", o.Callers[i].Waiter, a.Status)
			}
			written = append(written, o.Callers[i].Waiter.(string))
		}
	}
	s := New(Config{
		Protocol: &protocol.Shared{Self: self, Memory: store, Generations: caches, Clock: clock, MaxQueued: 1},
		Now:      func() time.Duration { return now },
		Act:      act,
		WakeBy:   func(time.Duration) {},
		Serving:  func(int) {},
		Queue: func(list []protocol.Envelope) {
			for _, e := range list {
				if m := e.Message; m.Kind == protocol.Take && m.Slot == ring.SlotOf(ref.Hash) {
					grants = append(grants, protocol.Message{Kind: protocol.Grant, Slot: m.Slot, Nonce: m.Nonce})
				}
			}
		},
	})
	s.Switch(table(self, leaver), false, protocol.Resume{}, nil)()
	s.Handle(leaver, grants, act)
	if s.Access(ring.SlotOf(ref.Hash))&Served == 0 {
		t.Fatal("the key's slot is not served")
	}

	writes := []string{"first", "second"}
	for _, name := range writes { // without Reports, the two would be combined into one write
		s.Write(Caller{Waiter: name}, protocol.WriteCall{Op: protocol.OpDelete, Ref: ref, Reports: true, Deadline: time.Hour}, now)
	}
	if len(written) > 0 {
		t.Fatalf("the writes %v have not waited for the other member", written)
	}
	s.Switch(table(self), false, protocol.Resume{}, []protocol.Member{leaver})()
	if !slices.Equal(written, writes) {
		t.Errorf("the writes %v have ended with the new table, want %v", written, writes)
	}
}
