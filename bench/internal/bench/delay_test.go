package bench

import (
	"testing"
	"time"

	"github.com/peercache/peercache/bench/internal/latency"
)

func TestAConnectionWithoutDelayIsNoticed(t *testing.T) {
	var took latency.Histogram
	for range 100 {
		took.Add(2*oneWay + 50*time.Microsecond)
	}
	if err := checkDelayed(took.Sparse()); err != nil {
		t.Error(err)
	}
	for range 10 {
		took.Add(oneWay + 50*time.Microsecond)
	}
	if checkDelayed(took.Sparse()) == nil {
		t.Error("calls that were delayed in one direction only have passed")
	}
}
