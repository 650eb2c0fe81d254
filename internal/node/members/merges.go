package members

import "github.com/peercache/peercache/internal/node/roster"

// A merge keeps one version of each key. So what depends on a key's whole history must learn of merges from its node.

// Merges rises before and after this node switches to a table with members that went on without it.
func (m *Members) Merges() uint64 { return m.merges.Load() }

// Splits counts those switches before which this node may have written apart. It rises before Merges does for the second time.
func (m *Members) Splits() uint64 { return m.splits.Load() }

// countMerge is called before the switch to a table, and its result after it.
func (m *Members) countMerge(t *roster.Table) (switched func()) {
	if t.Merge == roster.NoMerge {
		return func() {}
	}
	m.merges.Add(1)
	return func() {
		if t.Merge == roster.WroteApart {
			m.splits.Add(1)
		}
		m.merges.Add(1)
	}
}
