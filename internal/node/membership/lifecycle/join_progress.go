package lifecycle

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// Progress returns a number that reaches a new maximum whenever the join makes progress. It counts connections, copied
// pieces, served slots, and the orders of a wave's leader, because every wave ends eventually.
func (j *Joiner) Progress() uint64 {
	count := j.cfg.Slots.Served()
	for _, p := range j.cfg.Peers.All() {
		if p.Connected() {
			count++
		}
	}
	return j.ahead.pieces.Load() + j.waves.joinOrders.Load() + j.cfg.Contents.Fetched() + uint64(count)
}

// slowPart describes what the join is waiting for, for an error message. It is empty if the node knows no other node.
func (j *Joiner) slowPart() string {
	v := j.cfg.Members.View()
	switch state := j.cfg.Members.Self().State; {
	case state == roster.Active && v.Has(j.cfg.ID):
		text := fmt.Sprintf("it has taken over %d of its %d slots", j.cfg.Slots.Served(), v.Owned)
		if donors := j.lateDonors(); len(donors) > 0 {
			text += ", and waits for " + j.namesOf(donors)
		}
		return text
	case len(v.Table.Reach) == 0 || state > roster.Active:
		return ""
	case len(v.Table.Active) == 0:
		return "it has found " + j.namesOf(v.Table.Reach) + ", and none of them serves yet"
	case !j.foundMembers.Load():
		return "it waits for the list of members from " + j.namesOf(v.Table.Active)
	}
	var owners []protocol.Member
	count := 0
	for p, slots := range j.ahead.awaited(v) {
		owners = append(owners, p.ID)
		count += len(slots)
	}
	if count > 0 {
		return fmt.Sprintf("it has yet to copy the entries of %d slots from %s", count, j.namesOf(owners))
	}
	return "it waits for the members and for other nodes that join or leave now"
}

// lateDonors lists the members from which this node still awaits the handoff of a slot.
func (j *Joiner) lateDonors() []protocol.Member {
	late := make(map[protocol.Member]bool)
	for slot := range cache.Slots {
		j.cfg.Slots.Look(slot, func(s *protocol.Slot) {
			for _, id := range s.TakeWaitsFor() {
				late[id] = true
			}
		})
	}
	return slices.Collect(maps.Keys(late))
}

// namesOf returns the sorted names of these members as one string, shortened after the first five.
func (j *Joiner) namesOf(ids []protocol.Member) string {
	const most = 5
	var names []string
	for _, id := range ids {
		names = append(names, j.cfg.Members.NameOf(id))
	}
	slices.Sort(names)
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
