//go:build long

package membership

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Close does not wait for timeouts, even if other members do not answer. A goroutine that it
// left behind would end the bubble with a panic.
func TestSimCloseTakesNoTime(t *testing.T) {
	for silent, most := range map[bool]time.Duration{
		false: 20 * time.Millisecond,
		true:  300 * time.Millisecond, // what is written last is given 200 ms to arrive
	} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			nodes := s.Cluster(3)
			if silent {
				s.Isolate(nodes[0])
			}
			time.Sleep(700 * time.Millisecond) // probes are under way
			for _, n := range nodes {
				begin := time.Now()
				if err := n.Close(); err != nil {
					t.Error(err)
				}
				if took := time.Since(begin); took > most {
					t.Errorf("silent %v: closing %s took %v", silent, n.Name(), took)
				}
			}
		})
	}
}

// A node that is closed takes no calls that it cannot answer.
func TestSimClose(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		n := nodes[2]
		key := harness.OwnedKey(n.Node, "c", true)
		s.Drop(n)
		begin := time.Now()
		var closing sync.WaitGroup
		closing.Go(func() {
			if err := n.Close(); err != nil {
				s.Errorf("%v", err)
			}
		})
		time.Sleep(10 * time.Millisecond)
		err := nodes[0].C.Set(context.Background(), key, []byte("v"))
		if took := time.Since(begin); took > 250*time.Millisecond {
			s.Errorf("a Set of its key took %v: %v", took, err)
		}
		closing.Wait()
		s.Agreed()
	})
}
