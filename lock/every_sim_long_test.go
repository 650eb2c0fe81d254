//go:build long

package lock

import (
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimJobIsTakenOver(t *testing.T) {
	for name, fault := range map[string]func(*harness.Simulation, *harness.SimNode){
		"crash":     func(s *harness.Simulation, n *harness.SimNode) { s.Crash(false, n) },
		"partition": (*harness.Simulation).Isolate,
	} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			r := newReports(s, time.Minute, 20*time.Second)
			first := time.Now().Truncate(r.period)
			fault(s, <-r.begun)
			r.wantEach(first, 2)
			r.mu.Lock()
			defer r.mu.Unlock()
			if len(r.causes) != 1 || name == "partition" && !errors.Is(r.causes[0], ErrLost) {
				s.Errorf("%s: runs were cut short by %v", name, r.causes)
			}
		})
	}
}

// The owner of a record loses power just before the job's second run ends.
func TestSimJobIsRecordedThroughAFailover(t *testing.T) {
	crashes := 0
	for seed := range uint64(4) {
		harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
			r := newReports(s, 30*time.Second, time.Second)
			first := time.Now().Truncate(r.period)
			<-r.begun
			key := []string{doneKey, begunKey}[seed%2] + "report"
			if runner, owner := <-r.begun, ownerOf(s, key); runner != owner {
				time.Sleep(r.takes - time.Millisecond)
				s.Crash(true, owner)
				crashes++
				r.wantEach(first, 3)
			}
		})
	}
	if crashes == 0 {
		t.Error("in every seed, the record's owner ran the job")
	}
}
