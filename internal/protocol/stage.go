package protocol

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// A member that will own a slot copies it ahead of time, while the owner still serves it.
// It registers as a stager, fetches the entries and then receives every change. These
// entries are staged: they are never served and never count as a copy. They only shorten the later
// fetch. So a change that is lost or late costs time and nothing else.

// AddStager records that m copies the slot ahead. It returns false if this node does not
// serve the slot.
func (s *server) AddStager(m Member) bool {
	if !s.Active() {
		return false
	}
	if !slices.Contains(s.stagers, m) {
		s.stagers = append(s.stagers, m)
	}
	return true
}

// keepStagers forgets the members that copied this slot for the table that has now arrived.
// Joining members stay, because their table is still to come. Backups stay until they are
// up to date. A goodbye moves no slot, so nobody has copied for its table.
func (s *server) keepStagers(old *Table) {
	s.stagers = slices.DeleteFunc(s.stagers, func(m Member) bool {
		joins := slices.Contains(s.table.Reach, m) && !slices.Contains(s.table.Members, m)
		stillWaits := slices.Equal(old.Active, s.table.Active) && slices.Contains(s.table.Active, m)
		return !s.Active() || !joins && !stillWaits && !slices.Contains(s.backups, m)
	})
}

// dropSyncedStagers is called when the backups are up to date.
func (s *server) dropSyncedStagers() {
	s.stagers = slices.DeleteFunc(s.stagers, func(m Member) bool { return slices.Contains(s.backups, m) })
}

// stage sends a key's new entry to the stagers.
func (s *server) stage(ref cache.Ref, now time.Duration, out *Out) {
	if len(s.stagers) == 0 {
		return
	}
	m := Message{Kind: Stage, Slot: s.num, Ref: ref}
	if e, ok := s.shared.Memory.Peek(ref, cache.Owned); ok {
		m.Content = []Item{ItemOf(cache.Item{Ref: ref, Entry: e}, now)}
	}
	for _, to := range s.stagers {
		out.send(to, m)
	}
}

// onStage takes a change of a slot that this node copies ahead.
func (s *taker) onStage(m *Message, now time.Duration) {
	if len(m.Content) == 0 && !s.copied() {
		s.shared.Memory.Drop(m.Ref, cache.StagedOnly)
	}
	s.Staged(m.Content, now)
}

// copied reports whether it is too late to copy ahead: this node serves the slot, or has
// compared its staged entries with the copy that counts. A late change may be older than
// that copy.
func (s *taker) copied() bool {
	return s.server.Active() || s.take != nil && s.take.phase != takeAsks || s.backup.incoming != nil
}

// Staged takes entries that were copied ahead.
func (s *taker) Staged(items []Item, now time.Duration) {
	if !s.copied() {
		s.putStaged(items, now)
	}
}

// DropStaged frees what was copied ahead, unless the table has given the slot to this node.
func (s *taker) DropStaged() {
	if !s.backsUp() && s.owner != s.shared.Self {
		s.shared.Memory.DropSlot(s.num, cache.StagedOnly)
	}
}

func (s *parts) putStaged(items []Item, now time.Duration) {
	for i := range items {
		_, _ = s.shared.Memory.Put(items[i].Ref, items[i].entry(cache.Staged, now)) // what does not fit is fetched later, or dropped
	}
}

// Content lists this node's entries of the slot, for a member that copies them.
func (s *donor) Content(now time.Duration) []Item { return s.list(cache.OwnedOnly, now) }

func (s *parts) list(kinds cache.Kinds, now time.Duration) []Item {
	held := s.shared.Memory.AppendSlot(nil, s.num, kinds)
	items := make([]Item, len(held))
	for i := range held {
		items[i] = ItemOf(held[i], now)
	}
	return items
}

// ItemOf returns an entry in the form in which it is sent.
func ItemOf(it cache.Item, now time.Duration) Item {
	return Item{
		Ref: it.Ref, Value: it.Entry.Value, Version: it.Entry.Version, Count: it.Entry.Generation,
		Left: left(it.Entry.Expires, now), Tombstone: it.Entry.Tombstone, Negative: it.Entry.Negative,
		RaisesFloor: it.Entry.RaisesFloor, AfterDelete: it.Entry.AfterDelete, Pinned: it.Entry.Pinned, Tags: it.Entry.Tags,
	}
}

func (it *Item) entry(kind cache.Kind, now time.Duration) cache.Entry {
	return cache.Entry{
		Kind: kind, Version: it.Version, Generation: it.Count, Value: it.Value,
		Expires: until(it.Left, now), Tombstone: it.Tombstone, Negative: it.Negative, RaisesFloor: it.RaisesFloor,
		AfterDelete: it.AfterDelete, Pinned: it.Pinned, Tags: it.Tags,
	}
}
