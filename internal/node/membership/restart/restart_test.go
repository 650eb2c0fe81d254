//go:build long

package restart

import "testing"

// Each drop cancels the extensions of all near copies, and is told to all members.
func TestDropIsAskedForOnce(t *testing.T) {
	m := New(Config{}, new(members))
	m.lateSnapshots.DropUpTo = 5
	for _, want := range []uint64{5, 0} {
		if got := m.Effects().DropUpTo; got != want {
			t.Errorf("DropUpTo is %d, want %d", got, want)
		}
	}
}
