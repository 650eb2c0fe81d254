package members

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// While a slot moves, its last owner answers reads (protocol/frozen.go). The table may change several times before the
// move is over, so a reader remembers several earlier owners: the givers. Asking a wrong one only costs a request.

const (
	maxGivers = 8 // of one slot
	// giversFor is how long givers are asked after the last change of an owner. A backup lease shows earlier
	// that all slots have arrived, but clients and clusters without backups have none.
	giversFor = 30 * time.Second
)

// givers are the earlier owners that have stayed in the table. It never changes.
type givers struct {
	bySlot [cache.Slots][]*Holder // the oldest first
	until  time.Duration
}

// Givers returns the earlier owners of a slot that may still answer its reads. One may be this node. Do not change the list.
func (v *View) Givers(slot int, now time.Duration) []*Holder {
	g := v.givers.Load()
	if g == nil || now >= g.until {
		return nil
	}
	return g.bySlot[slot]
}

// inheritGivers is called before v replaces old.
func (m *Members) inheritGivers(v, old *View) {
	if v.Ring == old.Ring && v.Table.Digest == old.Table.Digest {
		v.givers.Store(old.givers.Load())
		return
	}
	now := m.Clock.Uptime()
	next := new(givers)
	if last := old.givers.Load(); last != nil {
		next.until = last.until
	}
	if v.Ring != old.Ring && len(old.Holders) > 0 {
		next.until = now + giversFor
	}
	if now >= next.until || len(v.Holders) == 0 {
		return
	}
	present := make(map[protocol.Member]*Holder)
	for _, id := range v.Table.Members {
		if id == m.ID {
			present[id] = &Holder{ID: id, Name: m.Name}
		} else if p := m.Peers.Get(id); p != nil {
			present[id] = &Holder{ID: id, Name: p.Name, Peer: p}
		}
	}
	for slot := range cache.Slots {
		var list []*Holder
		for _, h := range append(slices.Clip(old.Givers(slot, now)), old.Owner(slot)) {
			if h != nil && h.ID != v.Owner(slot).ID && present[h.ID] != nil {
				list = append(list, present[h.ID])
			}
		}
		next.bySlot[slot] = list[max(len(list)-maxGivers, 0):]
	}
	v.givers.Store(next)
}
