//go:build long

package redisfront

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// A nil would make the application replace its user's cookie.
func TestSimKeysOfSilentHoldersAreNoMiss(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(5)
		f := simulated(s, nodes[2])
		defer f.Close()
		keys := slices.DeleteFunc(s.OwnedBy(nodes[0], "redis-0", 100), func(key string) bool {
			return nodes[0].Where("redis-0", key).Backups[0] != nodes[1].Name()
		})
		kept, deleted, added := keys[0], keys[1], keys[2]
		s.Settled()
		f.dialInMemory().talk("SET " + kept + " 1000 => +OK \n SET " + deleted + " v => +OK")

		nodes[0].Freeze()
		nodes[1].Freeze()
		s.Apart(nodes[2:])
		var clients sync.WaitGroup
		for _, script := range []string{
			"GET " + kept + " => -UNAVAILABLE…",
			"INCR " + kept + " => -UNAVAILABLE…",
			"SET " + kept + " 1 NX => -UNAVAILABLE…",
			"KEYS * => -UNAVAILABLE…",
			"DEL " + deleted + " => :0",
			"SET " + added + " v => +OK",
		} {
			clients.Go(func() { f.dialInMemory().talk(script) })
		}
		clients.Wait()

		clients.Go(func() { f.dialInMemory().talk("GET " + kept + " => 1000") })
		time.Sleep(time.Second)
		nodes[0].Thaw()
		nodes[1].Thaw()
		clients.Wait()
		s.Settled()
		f.dialInMemory().talk("MGET " + deleted + " " + added + " => [nil v]")
	})
}
