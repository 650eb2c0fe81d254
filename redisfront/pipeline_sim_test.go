//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimScriptsOfAPipelineShareTheirWrites(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		const scripts = 4000
		f := simulated(s, s.Cluster(2)[0])
		defer f.Close()
		c := f.dialOwn()
		stopped := encode("EVAL", `redis.call("hincrby", KEYS[1], "n", 1) redis.call("get", "other")`, "1", "k")
		counts := encode("EVAL", `return redis.call("hincrby", KEYS[1], "n", 1)`, "1", "k")
		c.send(counts + stopped + strings.Repeat(counts, scripts-1))
		for i := 1; i <= scripts && !s.T.Failed(); i++ {
			c.expect("a script", c.next(), fmt.Sprint(":", i))
			if i == 1 {
				c.expect("a stopped script among the others", c.next(), "-STOPPED …")
			}
		}
		if writes := f.writes(); writes > scripts/50 {
			s.T.Errorf("%d scripts have needed %d writes", scripts, writes)
		}
	})
}

// Each PUBLISH waits for the write before it, so the pipeline outlasts ClientTimeout. The client reads only at the end.
func TestSimPipelineOfWritesAndMessagesRunsOnce(t *testing.T) {
	harness.Simulate(t, 1, simnet.Link{Latency: 2 * time.Millisecond}, func(s *harness.Simulation) {
		const pairs = 5000
		nodes := s.Cluster(2)
		f := simulated(s, nodes[0])
		defer f.Close()
		c, key := f.dialOwn(), s.OwnedBy(nodes[1], "redis-0", 1)[0]
		_ = c.SetDeadline(time.Time{})
		c.send(strings.Repeat(encode("INCR", key)+encode("PUBLISH", "x", "v"), pairs))
		for i := 1; i <= pairs && !s.T.Failed(); i++ {
			c.expect("INCR", c.next(), fmt.Sprint(":", i))
			c.expect("PUBLISH", c.next(), ":0")
		}
		c.talk(fmt.Sprintf("GET %s => %d", key, pairs))
	})
}
