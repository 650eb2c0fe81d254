package members

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// While a slot moves, its last owner answers reads (protocol/frozen.go). The table may change several times before the
// move is over, so a reader remembers several earlier owners: the donors. Asking a wrong one only costs a request.

const (
	maxDonors = 8 // how many earlier owners are remembered for each slot
	// donorsFor is how long the earlier owners of a slot are still asked after the last change of owners. A backup lease
	// proves sooner that all handoffs are over, but clients and clusters without backups get none.
	donorsFor = 30 * time.Second
)

// donors lists for each slot its earlier owners that are still in the routing table. It is immutable.
type donors struct {
	all    []*Holder               // the lists of all slots, concatenated; each has the oldest owner first
	starts [cache.Slots + 1]uint32 // where each slot begins in all
	until  time.Duration
}

// Donors returns the earlier owners of a slot that may still answer its reads. One may be this node. Do not change the list.
func (v *View) Donors(slot int, now time.Duration) []*Holder {
	g := v.donors.Load()
	if g == nil || now >= g.until {
		return nil
	}
	return slices.Clip(g.all[g.starts[slot]:g.starts[slot+1]])
}

// inheritDonors gives the new view v the earlier owners of each slot: those in old, plus old's owner. Call it before v is
// published.
func (m *Members) inheritDonors(v, old *View) {
	if v.Ring == old.Ring && v.Table.Digest == old.Table.Digest {
		v.donors.Store(old.donors.Load())
		return
	}
	now := m.cfg.Clock.Uptime()
	next := new(donors)
	if last := old.donors.Load(); last != nil {
		next.until = last.until
	}
	if v.Ring != old.Ring && len(old.Holders) > 0 {
		next.until = now + donorsFor
	}
	if now >= next.until || len(v.Holders) == 0 {
		return
	}
	present := make(map[protocol.Member]*Holder)
	for _, id := range v.Table.Members {
		if id == m.cfg.ID {
			present[id] = &Holder{ID: id, Name: m.cfg.Name}
		} else if p := m.cfg.Peers.Get(id); p != nil {
			present[id] = &Holder{ID: id, Name: p.Name, Peer: p}
		}
	}
	for slot := range cache.Slots {
		var list []*Holder
		for _, h := range append(old.Donors(slot, now), old.Owner(slot)) {
			if h != nil && h.ID != v.Owner(slot).ID && present[h.ID] != nil {
				list = append(list, present[h.ID])
			}
		}
		next.all = append(next.all, list[max(len(list)-maxDonors, 0):]...)
		next.starts[slot+1] = uint32(len(next.all))
	}
	v.donors.Store(next)
}
