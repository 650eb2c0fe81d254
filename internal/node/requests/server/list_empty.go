package server

import (
	"slices"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/members"
)

// manySlots is the number of slots from which one search of the whole store is cheaper than a search of each slot.
const manySlots = cache.Slots / 8

// slotState changes whenever the routing table changes, or this node begins or ceases to serve a slot.
type slotState struct {
	view    *members.View
	changes uint64 // see Slots.Changes
}

func (s *Server) slotState() slotState { return slotState{s.cfg.Members.View(), s.cfg.Slots.Changes()} }

// slotsToList narrows the slots of a request to those that look reports as occupied, because a listing of a small
// cache or a tag asks for all slots at once. It narrows them only if the checks of copiesCount hold for all slots,
// before and after look.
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
