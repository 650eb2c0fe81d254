//go:build long

package codec

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// names is a Caches with room for some names.
type names struct {
	list []string
	room int
}

func testCaches() *names { return &names{list: []string{"a", "sessions"}, room: 100} }

func (n *names) Name(number uint32) string { return n.list[number] }

func (n *names) Count() int { return len(n.list) }

func (n *names) AddReserved() []uint32 { return nil }

func (n *names) Find(name []byte, add bool) (uint32, ring.Hasher) {
	at := slices.Index(n.list, string(name))
	if at < 0 && add && len(n.list) < n.room {
		at = len(n.list)
		n.list = append(n.list, string(name))
	}
	if at < 0 {
		return NoCache, ring.Hasher{}
	}
	return uint32(at), ring.NewHasher(string(name))
}

func testMessages() []protocol.Message {
	ref := cache.Ref{Hash: ring.NewHasher("sessions").Hash("key"), Cache: 1, Key: "key"}
	gen := protocol.Generation{Count: 3, Raiser: 9}
	merged := []protocol.Copy{{Holder: 4, Term: protocol.Term{Count: 10, Raiser: 4}, Writes: 300}, {Holder: 1 << 63, Term: protocol.Term{Count: 1, Raiser: 5}}}
	ancestors := []protocol.Ancestor{{Term: protocol.Term{Count: 9, Raiser: 3}}, {Term: protocol.Term{Count: 2, Raiser: 6}, Holder: 1 << 63}}
	return []protocol.Message{
		{Kind: protocol.Take, Slot: cache.Slots - 1, Nonce: 7, Digest: 1 << 63, Clears: 1 << 62},
		{
			Kind: protocol.Grant, Slot: 1, Nonce: 7, Digest: 8, Known: 12, Writes: 13, Merged: merged,
			Term: protocol.Term{Count: 11, Raiser: 3}, Have: cache.Digest{Count: 1, Sum: 1}, Floor: cache.Floors{Rest: 99}, Unseen: 100, Version: 1 << 60, Wait: time.Second,
			Ancestors: ancestors, Freed: []protocol.FreedFloor{{Floor: cache.Floors{Rest: 101}, Except: ancestors[1]}},
		},
		{Kind: protocol.Done, Slot: 5, Digest: 6, Term: protocol.Term{Count: 1, Raiser: 2}},
		{Kind: protocol.Held, Slot: 5, Digest: 6, Term: protocol.Term{Count: 7, Raiser: 8}},
		{Kind: protocol.Revoke, Slot: ring.SlotOf(ref.Hash), Nonce: 4, Ref: ref},
		{Kind: protocol.Revoked, Slot: ring.SlotOf(ref.Hash), Nonce: 4, Ref: ref},
		{
			Kind: protocol.Stage, Slot: ring.SlotOf(ref.Hash), Ref: ref,
			Content: []protocol.Item{
				{Ref: ref, Value: []byte("value"), Version: 5, Count: 3, Left: time.Second, Tags: []uint64{7, 8}, AfterDelete: true},
				{Ref: ref, Version: 6, Tombstone: true, Negative: true, RaisesFloor: true},
				{Ref: ref, Value: []byte{}, Version: 1},
			},
		},
		{Kind: protocol.Clear, Nonce: 4, Digest: 1 << 63, Scope: protocol.Scope{Cache: 1}, Generation: gen},
		{Kind: protocol.Cleared, Nonce: 4, Scope: protocol.Scope{Cache: 1, Tag: 7}, Limit: 8, Generation: gen, Prior: 2, Members: []protocol.Member{1, 2}},
		{
			Kind: protocol.Sync, Urgent: true, Slot: 1, Nonce: 7, Digest: 8, Term: protocol.Term{Count: 11, Raiser: 3}, Merged: merged,
			Have: cache.Digest{Count: 1, Sum: 1}, Floor: cache.Floors{Rest: 99}, Deletions: []cache.Watermark{{Cache: 1, Version: 98}, {Cache: cache.AnyCache, Version: 9}},
			Origin: protocol.Origin{Since: 97, Lost: true}, Version: 1 << 60, Ancestors: ancestors,
			Content: []protocol.Item{{Ref: ref, Value: []byte("value"), Version: 5, Count: 3, Left: time.Second, Tags: []uint64{7, 8}}},
		},
		{Kind: protocol.Synced, Slot: 1, Nonce: 7, Term: protocol.Term{Count: 11, Raiser: 3}},
		{Kind: protocol.Synced, Slot: 1, Nonce: 7, Known: 12},
		{
			Kind: protocol.Replicate, Slot: ring.SlotOf(ref.Hash), Nonce: 7, Known: 6, Term: protocol.Term{Count: 11, Raiser: 3}, Ref: ref, Version: 5,
			Content: []protocol.Item{{Ref: cache.Ref{Hash: ref.Hash, Cache: 1}, Version: 5, Left: time.Second, Tombstone: true}},
		},
		{Kind: protocol.Replicate, Slot: ring.SlotOf(ref.Hash), Nonce: 7, Known: 7, Term: protocol.Term{Count: 11, Raiser: 3}, Ref: ref, Version: 6},
		{Kind: protocol.Replicated, Slot: ring.SlotOf(ref.Hash), Nonce: 7, Term: protocol.Term{Count: 11, Raiser: 3}, Ref: ref, Version: 9},
		{
			Kind: protocol.Patch, Slot: ring.SlotOf(ref.Hash), Nonce: 7, Known: 6, Term: protocol.Term{Count: 11, Raiser: 3}, Ref: ref, Version: 5,
			Content: []protocol.Item{{Ref: ref, Value: []byte("middle"), Version: 5}}, Splice: protocol.Splice{Base: 4, Head: 1000, Tail: 7, Sum: 1<<32 - 1},
		},
		{Kind: protocol.Unpatched, Slot: ring.SlotOf(ref.Hash), Nonce: 7, Ref: ref},
		{Kind: protocol.Validate, Slot: 5, Nonce: 7, Term: protocol.Term{Count: 11, Raiser: 3}},
		{Kind: protocol.Unsure, Slot: 5, Nonce: 7, Term: protocol.Term{Count: 11, Raiser: 3}},
		{Kind: protocol.Forget, Nonce: 4, Scope: protocol.Scope{Cache: 1}, Generation: gen},
		{Kind: protocol.NotLoading, Slot: ring.SlotOf(ref.Hash), Nonce: 3, Ref: ref},
		{Kind: protocol.StillLoading, Slot: ring.SlotOf(ref.Hash), Nonce: 4, Ref: ref},
	}
}

// Every message comes back as it was sent.
func TestMessagesThereAndBack(t *testing.T) {
	r := testCaches()
	for _, m := range testMessages() {
		b := AppendMessage(nil, &m, r)
		got, ok, err := DecodeMessage(b[4:], r)
		if !ok || err != nil {
			t.Errorf("%v: %v, %v", m.Kind, ok, err)
			continue
		}
		for i := range m.Content { // nil and empty are one on the wire
			if len(m.Content[i].Value) == 0 {
				m.Content[i].Value, got.Content[i].Value = nil, nil
			}
		}
		if !reflect.DeepEqual(got, m) {
			t.Errorf("%v:\n got %+v\nwant %+v", m.Kind, got, m)
		}
		for cut := range len(b) - 4 {
			if _, _, err := DecodeMessage(b[4:4+cut], r); err == nil && cut > 0 {
				t.Errorf("%v cut to %d of %d bytes is accepted", m.Kind, cut, len(b)-4)
			}
		}
	}
}

// Bytes that a later minor version adds are ignored.
func TestLaterVersionsMaySayMore(t *testing.T) {
	r := testCaches()
	for _, m := range testMessages() {
		b := AppendMessage(nil, &m, r)[4:]
		got, ok, err := DecodeMessage(append(b, "more"...), r)
		if err != nil || !ok || !bytes.Equal(AppendMessage(nil, &got, r)[4:], b) {
			t.Errorf("%v: %+v, %v\nwant %+v", m.Kind, got, err, m)
		}
	}
}

// Items of a cache that there is no room for are left out. The others are understood.
func TestItemsOfTooManyCaches(t *testing.T) {
	from := &names{list: []string{"late", "early"}}
	full := &names{list: []string{"early"}}
	var items []protocol.Item
	for i, number := range []uint32{0, 0, 1, 0, 1} {
		key := string(rune('a' + i))
		items = append(items, protocol.Item{
			Ref:   cache.Ref{Hash: ring.NewHasher(from.list[number]).Hash(key), Cache: number, Key: key},
			Value: []byte("v"), Version: uint64(i + 1),
		})
	}
	piece, err := DecodeWith[CopyPiece](AppendWith(nil, &CopyPiece{Items: items}, from), full)
	got := piece.Items
	if err != nil || len(got) != 2 || got[0].Ref.Key != "c" || got[1].Ref.Key != "e" {
		t.Errorf("%+v, %v", got, err)
	}
}
