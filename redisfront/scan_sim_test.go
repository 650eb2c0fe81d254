//go:build long

package redisfront

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimListingsOutlastAPauseOfTheirNode(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		f := simulated(s, nodes[0])
		defer f.Close()
		for i := range 10 {
			f.dialOwn().talk(fmt.Sprintf("SET k%d v => +OK", i))
		}
		harness.BackupsRead(s.T, harness.OnlyNodes(nodes)...)

		nodes[0].Freeze()
		var clients sync.WaitGroup
		for _, script := range []string{"SCAN 0 MATCH k3 => [0 [k3]]", "KEYS k4 => [k4]", "DBSIZE => :10"} {
			clients.Go(func() { f.dialOwn().talk(script) })
		}
		time.Sleep(5 * time.Second)
		nodes[0].Thaw()
		clients.Wait()
	})
}
