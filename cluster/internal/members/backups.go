package members

import "slices"

// complete reports whether this node serves and backs up all that its table gives it. The caller
// holds mu.
func (m *Members) complete() bool {
	safe := 0
	for range m.Slots.Safe() {
		safe++
	}
	return safe == m.View().Owned && m.Slots.Lost() == 0
}

// BackedUp counts the slots that are served here and whose backups have all of
// them and can be reached.
func (m *Members) BackedUp(v *View) int {
	there := v.connected()
	count := 0
	for slot := range m.Slots.Safe() {
		if !slices.ContainsFunc(v.Ring.Holders(slot), func(h uint16) bool { return !there[h] }) {
			count++
		}
	}
	return max(count-m.Slots.Lost(), 0)
}

// WithoutBackup counts the owned slots that no connected member is known to have all of.
func (m *Members) WithoutBackup(v *View) int {
	there := v.connected()
	count := v.Owned
	for slot := range m.Slots.Safe() {
		if slices.ContainsFunc(v.Ring.Holders(slot), func(h uint16) bool { return there[h] && v.Holders[h].Peer != nil }) {
			count--
		}
	}
	return max(count, 0)
}

// connected tells for each holder whether it is this node, or has a connection to it.
func (v *View) connected() []bool {
	there := make([]bool, len(v.Holders))
	for i, h := range v.Holders {
		there[i] = h.Peer == nil || h.Peer.Connected()
	}
	return there
}
