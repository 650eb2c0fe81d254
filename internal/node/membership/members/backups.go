package members

import "slices"

// complete reports whether every slot that this node owns is served and fully backed up. The caller holds mu.
func (m *Members) complete() bool {
	return m.cfg.Slots.SafeCount() == m.View().Owned && m.cfg.Slots.Lost() == 0
}

// BackedUp counts the slots that this node serves and whose backups are all complete and connected.
func (m *Members) BackedUp(v *View) int {
	there := v.connected()
	count := 0
	for slot := range m.cfg.Slots.Safe() {
		if !slices.ContainsFunc(v.Ring.Holders(slot), func(h uint16) bool { return !there[h] }) {
			count++
		}
	}
	return max(count-m.cfg.Slots.Lost(), 0)
}

// WithoutBackup counts this node's own slots of which no connected member is known to have a full copy.
func (m *Members) WithoutBackup(v *View) int {
	return m.without(v, func(h *Holder) bool { return h.Peer != nil })
}

// InOneZone counts this node's own slots of which no connected member in another zone is known to have a full copy. It
// returns 0 if this node has no zone.
func (m *Members) InOneZone(v *View) int {
	if m.cfg.Zone == "" {
		return 0
	}
	return m.without(v, func(h *Holder) bool { return h.zone != "" && h.zone != m.cfg.Zone })
}

// without counts this node's own slots that have no full copy at a connected holder for which counts returns true.
func (m *Members) without(v *View, counts func(*Holder) bool) int {
	there := v.connected()
	count := v.Owned
	for slot := range m.cfg.Slots.Safe() {
		if slices.ContainsFunc(v.Ring.Holders(slot), func(h uint16) bool { return there[h] && counts(&v.Holders[h]) }) {
			count--
		}
	}
	return max(count, 0)
}

// connected reports for each element of v.Holders whether it is this node or is connected to this node.
func (v *View) connected() []bool {
	there := make([]bool, len(v.Holders))
	for i, h := range v.Holders {
		there[i] = h.Peer == nil || h.Peer.Connected()
	}
	return there
}
