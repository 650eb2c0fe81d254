package server

import (
	"slices"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/members"
)

// manySlots is from how many slots on one look at the whole store is cheaper than a look at each.
const manySlots = cache.Slots / 8

// slotState names a state of this node's slots.
type slotState struct {
	view    *members.View
	changes uint64 // see Slots.Changes
}

func (s *Server) slotState() slotState { return slotState{s.cfg.Members.View(), s.cfg.Slots.Changes()} }

// slotsToList returns the slots of a request in which look finds something, because a small cache or a tag is asked for all
// slots at once. That needs the checks of copiesCount to hold for all slots, before and after the look at the store.
func (s *Server) slotsToList(x codec.ListKeys, table uint64, look func(cacheNumber uint32) []int) []int {
	before := s.slotState()
	if len(x.Slots) < manySlots || table != before.view.Table.MembersDigest || s.cfg.Members.AwaitsSince() != 0 || !s.servesAllItOwns(before) {
		return x.Slots
	}
	var occupied []int
	if ns := s.cfg.Caches.Get(x.Cache); ns != nil {
		occupied = look(ns.Number)
	}
	if s.slotState() != before || !s.cfg.Authority.MayAnswer() {
		return x.Slots
	}
	return slices.DeleteFunc(occupied, func(slot int) bool {
		_, asked := slices.BinarySearch(x.Slots, slot)
		return !asked
	})
}

// servesAllItOwns reports whether each slot has an owner, and this node serves its own. The answer counts only if
// the state is still the same afterwards.
func (s *Server) servesAllItOwns(state slotState) bool {
	if known := s.allServed.Load(); known != nil && *known == state {
		return true
	}
	for slot := range cache.Slots {
		owner := state.view.Owner(slot)
		if owner == nil || owner.ID == s.cfg.ID && s.cfg.Slots.Serving(slot)&1 == 0 {
			return false
		}
	}
	s.allServed.Store(&slotState{state.view, state.changes})
	return true
}
