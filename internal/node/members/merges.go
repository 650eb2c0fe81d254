package members

import (
	"sync/atomic"

	"github.com/peercache/peercache/internal/node/roster"
)

// Merges counts a node's switches to a table with members that went on without it. A merge keeps one version of each key,
// so what depends on a key's whole history must learn of merges from here. Its zero value is ready.
type Merges struct{ steps, splits atomic.Uint64 }

// Steps rises before and after each such switch.
func (m *Merges) Steps() uint64 { return m.steps.Load() }

// Splits counts those switches before which this node may have written apart. It rises before Steps does for the second time.
func (m *Merges) Splits() uint64 { return m.splits.Load() }

// count is called before the switch to any table, and its result after it.
func (m *Merges) count(t *roster.Table) (switched func()) {
	if t.Merge == roster.NoMerge {
		return func() {}
	}
	m.steps.Add(1)
	return func() {
		if t.Merge == roster.WroteApart {
			m.splits.Add(1)
		}
		m.steps.Add(1)
	}
}
