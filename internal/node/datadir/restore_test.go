package datadir

import (
	"testing"
	"time"
)

// The timers of a node run before it has its first table.
func TestRestoredSlotsWaitForATable(t *testing.T) {
	m, cfg := newMemory(t, 0), config(t.TempDir())
	must(t, run(cfg, sample(t)))
	image, fault := open(t, cfg).Load(t.Context(), *m)
	if fault != nil {
		t.Fatal(fault)
	}
	image.Restore()
	if m.Slots.Tick(time.Minute); m.Slots.Lost() != 0 || m.Slots.Held() == 0 {
		t.Errorf("%d slots are held, and %d are being handed over", m.Slots.Held(), m.Slots.Lost())
	}
}
