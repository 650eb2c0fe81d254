//go:build long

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

// A file that is brought back may have entries that an ancestor has deleted, so that one's floor must count again.
func TestFileFromAsideVoidsTheAncestors(t *testing.T) {
	cfg := config(t.TempDir())
	must(t, run(cfg, sample(t).descend()))
	f := open(t, cfg)
	last, _ := f.Found()
	must(t, f.MarkUsed(&last, fault(Incomplete, "a node is missing")))
	_, err := f.Leave(sampleNeeds, sampleHistory(), sample(t).descend())
	must(t, err)
	f.Close()

	f = open(t, cfg)
	image, fault := f.Load(t.Context(), *newMemory(t, 0))
	if fault != nil || len(image.slots[1].Ancestors) != 2 {
		t.Fatalf("the present file has not given two ancestors: %v", fault)
	}
	if fault := f.LoadAside(t.Context(), image); fault != nil || image.slots[1].Ancestors != nil {
		t.Errorf("the ancestors are %v: %v", image.slots[1].Ancestors, fault)
	}
}
