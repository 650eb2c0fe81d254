//go:build long

package failures

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A is cut off, and B's deletions wait for it. Around the time that B drops A, B is cut off instead, and A returns.
// A deletion that only B has must not be confirmed, because A still has the value.
func TestSimNoConfirmedDeleteReturnsWithItsBackup(t *testing.T) {
	for _, fence := range []int{2, 0} {
		confirmed := 0
		for after := 1500 * time.Millisecond; after <= 2400*time.Millisecond; after += 300 * time.Millisecond {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) { confirmed += cutMovesToTheOwner(s, fence, after) })
		}
		if confirmed == 0 {
			t.Errorf("fence %d: no deletion was confirmed, so the story shows nothing", fence)
		}
	}
}

// cutMovesToTheOwner returns how many deletions were confirmed.
func cutMovesToTheOwner(s *harness.Simulation, fence int, after time.Duration) (confirmed int) {
	s.Change = func(c *cluster.Config) { c.Fence, c.Backups = fence, 1 }
	nodes := s.Cluster(3)
	a, b, c := nodes[0], nodes[1], nodes[2]
	sessions := harness.AllPatient(harness.OpenEach(s.T, harness.OnlyNodes(nodes), "sessions", cluster.Options[string]{}), 0)
	keys := s.OwnedBy(b, "sessions", 30)
	ctx := context.Background()
	for _, key := range keys {
		if err := sessions[1].Set(ctx, key, "user"); err != nil {
			s.T.Fatal(err)
		}
	}
	time.Sleep(2 * cluster.FenceFor)

	s.Isolate(a)
	results := make([]error, len(keys))
	var logouts sync.WaitGroup
	for i, key := range keys {
		logouts.Go(func() { results[i] = sessions[1].Delete(ctx, key) })
	}
	time.Sleep(after)
	s.Net.Heal()
	s.Isolate(b)
	logouts.Wait()
	s.Apart([]*harness.SimNode{a, c})

	back := 0
	for i, key := range keys {
		if results[i] != nil {
			continue
		}
		confirmed++
		_, err := sessions[2].Get(ctx, key)
		if err == nil {
			back++
		} else if !errors.Is(err, cluster.ErrNotFound) {
			s.Errorf("fence %d, B is cut off after %v: %v", fence, after, err)
		}
	}
	if back > 0 {
		s.Errorf("fence %d, B is cut off after %v: %d of %d confirmed deletions are undone", fence, after, back, confirmed)
	}
	return confirmed
}
