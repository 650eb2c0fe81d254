//go:build long

package node_test

import (
	"context"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A node looks at its slots before any slot's timer is due. Here writes set timers, because they
// wait for a frozen lease holder.
func TestSimNoTimerIsMissed(t *testing.T) {
	harness.Simulate(t, 51, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.Settled()
		silent := nodes[2]
		keys := s.OwnedBy(nodes[0], "c", 20)
		for _, key := range keys {
			if err := nodes[1].C.Set(context.Background(), key, []byte("v")); err != nil {
				t.Error(err)
			}
			if _, err := silent.C.Get(context.Background(), key); err != nil {
				t.Error(err)
			}
		}
		silent.Proc.Freeze()
		var writing sync.WaitGroup
		for i, key := range keys {
			writing.Go(func() { // ends with its calls
				time.Sleep(time.Duration(i) * 25 * time.Millisecond)
				_ = nodes[i%2].C.Set(context.Background(), key, []byte("new")) // it may not be confirmed
			})
		}
		busy := 0
		for range 400 {
			time.Sleep(3 * time.Millisecond)
			synctest.Wait()
			for _, n := range nodes[:2] {
				first, due := node.Of(n).Inside().Alarm.Due(), node.Of(n).Inside().Slots.Due()
				if due < math.MaxInt64 {
					busy++
				}
				if first > due {
					t.Errorf("%s looks at its slots at %v, and one is due at %v", n.Name(), first, due)
				}
			}
		}
		if busy == 0 {
			t.Error("no slot has had a timer")
		}
		writing.Wait()
		silent.Proc.Thaw()
		s.Agreed()
		time.Sleep(10 * time.Second) // memberlist's probes keep their time again, see gossip's linger
	})
}
