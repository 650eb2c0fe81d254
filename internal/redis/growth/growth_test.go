//go:build long

package growth

import (
	"testing"
	"time"
)

func TestRecordKeepsTheLargestAndLogsRarely(t *testing.T) {
	var r Record
	start := time.Now()
	for _, step := range []struct {
		minute, bytes int
		logs          bool
		shown         int
	}{
		{0, 30, true, 30},
		{1, 40, false, 40},
		{2, 35, false, 40}, // another collection
		{16, 36, true, 36},
		{17, 120, true, 120}, // it is full
		{30, 101, false, 101},
	} {
		now := start.Add(time.Duration(step.minute) * time.Minute)
		logs := r.Note(Collection{"c", "hash", step.bytes, 100}, now)
		if got := r.Recent(now); logs != step.logs || len(got) != 1 || got[0].Bytes != step.shown {
			t.Errorf("%+v: it logs: %v, and shows %v", step, logs, got)
		}
	}
	if got := r.Recent(start.Add(45 * time.Minute)); got != nil {
		t.Errorf("a collection that has stopped growing is still shown: %v", got)
	}
}
