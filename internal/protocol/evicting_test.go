//go:build long

package protocol

import (
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

// A shard of the store has several slots. So an entry of one slot may evict a tombstone of
// another at any time: between two items of a piece, or between two calls to the store.

// An item of a piece may evict the tombstone that keeps out the next item.
func TestTombstoneIsEvictedByThePiece(t *testing.T) {
	const size = 1000
	n, takes := taking(t, nil)
	store, err := cache.New(cache.Config{MaxValue: size, Budget: 4 * (cache.Overhead + cache.MaxKey + size), Clock: func() time.Duration { return now }})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	n.shared.Memory = store
	n.slot.history.term = Term{1, member(1)}
	deleted := cache.Ref{Hash: 1 << 32, Cache: 1, Key: "deleted"}
	large := cache.Ref{Hash: 2 << 32, Cache: 1, Key: "large"}
	if _, err := store.Put(deleted, cache.Entry{Kind: cache.Owned, Tombstone: true, Version: 10, Expires: now + later}); err != nil {
		t.Fatal(err)
	}
	for i := uint64(0); ; i++ { // entries of another slot
		r := cache.Ref{Hash: i<<32 | 1, Cache: 1, Key: fmt.Sprint(i)}
		if st := store.Stats(); st.Bytes+cache.Overhead+int64(len(r.Key))+size > st.Budget {
			break
		}
		if _, err := store.Put(r, cache.Entry{Kind: cache.Owned, Version: 100, Value: make([]byte, size)}); err != nil {
			t.Fatal(err)
		}
	}
	if _, ok := store.Peek(deleted, cache.Owned); !ok {
		t.Fatal("the tombstone was evicted too early")
	}
	var out Out
	content := []Item{{Ref: large, Value: make([]byte, size), Version: 20}, {Ref: deleted, Value: []byte("old"), Version: 5}}
	grantAll(n, takes, []Message{{Term: Term{2, member(0)}, Content: content}, {}}, &out)
	if e, ok := store.Peek(deleted, cache.Owned); ok && !e.Tombstone {
		t.Errorf("the deleted entry is back, with version %d", e.Version)
	}
}

// evicting is a Memory that calls a function just before it answers.
type evicting struct {
	*memory
	beforeList, beforeDigest func()
}

func (e *evicting) AppendSlot(dst []cache.Item, slot int, kinds cache.Kinds) []cache.Item {
	if e.beforeList != nil {
		e.beforeList()
	}
	return e.memory.AppendSlot(dst, slot, kinds)
}

func (e *evicting) AppendWithoutValues(dst []cache.Item, slot int, kinds cache.Kinds) []cache.Item {
	return e.AppendSlot(dst, slot, kinds)
}

func (e *evicting) Digest(slot int, kinds cache.Kinds) cache.Digest {
	if e.beforeDigest != nil && kinds == cache.OwnedOnly {
		e.beforeDigest()
	}
	return e.memory.Digest(slot, kinds)
}

// A tombstone that is evicted during a grant is in the grant or below its floor.
func TestTombstoneIsEvictedDuringAGrant(t *testing.T) {
	sc := scenario{tables: []tableSpec{ownA}}
	sc.prepare()
	n := newNode(member(1), sc.limits(), false)
	n.slot.Switch(sc.built[0], false, now, &Out{})
	n.slot.history.term = Term{1, member(1)}
	_, _ = n.mem.Put(ref, cache.Entry{Kind: cache.Owned, Tombstone: true, Version: 10})
	n.shared.Memory = &evicting{memory: &n.mem, beforeDigest: n.mem.evict}
	var out Out
	n.slot.Handle(member(0), &Message{Kind: Take, Nonce: 1, Digest: sc.built[0].Digest}, now, &out)
	if g := sent(&out, Grant)[0].Message; g.Have.Count == 0 && g.Floor.Highest() < 10 {
		t.Errorf("floor %v, digest %v", g.Floor, g.Have)
	}
}

// If a taker's tombstone is evicted while it reads its own copy, the floor still keeps out
// the deleted entry.
func TestTombstoneIsEvictedAtTheTaker(t *testing.T) {
	n, takes := taking(t, nil)
	n.slot.history.term = Term{1, member(1)}
	_, _ = n.mem.Put(ref, cache.Entry{Kind: cache.Owned, Tombstone: true, Version: 10})
	mem := &evicting{memory: &n.mem}
	n.shared.Memory = mem
	var out Out
	mem.beforeDigest = n.mem.evict
	grantAll(n, takes, []Message{{Term: Term{2, member(0)}, Content: item(1, 5)}, {}}, &out)
	if e, ok := n.mem.Peek(ref, cache.Owned); ok && !e.Tombstone {
		t.Errorf("the deleted entry is back, with version %d", e.Version)
	}
}
