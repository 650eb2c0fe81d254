//go:build long

package failures

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A backup holds a key back while it is being written. Without the quorum, no read waits for the end of that.
func TestSimFencedReadAwaitsNoWrite(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Fence = 3 }
		nodes := s.Cluster(4)
		s.Settled()
		caches := harness.OpenEach(t, harness.OnlyNodes(nodes), "c", cluster.Options[string]{})
		reader, owner := nodes[0], nodes[1]
		keys := s.OwnedBy(owner, "c", 20) // the reader backs about a third of them up
		s.Net.Split(harness.HostsOf(nodes[:1]), harness.HostsOf(nodes[2:]), simnet.BlackHole)
		s.Net.SetLink(owner.Host.Name(), reader.Host.Name(), simnet.Link{Latency: 30 * time.Millisecond})
		s.Net.SetLink(reader.Host.Name(), owner.Host.Name(), simnet.Link{Latency: 30 * time.Millisecond})
		authority := node.Of(reader).Authority
		for begin := time.Now(); !authority.FencedOff(); time.Sleep(time.Millisecond) {
			if time.Since(begin) > 5*time.Second {
				s.T.Fatal("the reader has kept its quorum")
			}
		}

		var writers sync.WaitGroup
		defer writers.Wait()
		for _, key := range keys {
			writers.Go(func() { _ = caches[1].Set(context.Background(), key, "v") })
		}
		time.Sleep(35 * time.Millisecond) // the writes have reached the backup
		for _, key := range keys {
			begin, fenced := time.Now(), authority.FencedOff()
			if _, err := caches[0].Get(context.Background(), key); !fenced || err == nil || time.Since(begin) > 0 {
				s.Errorf("%s: %v after %v; without the quorum: %v", key, err, time.Since(begin), fenced)
			}
		}
	})
}
