//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimMonitoringAndMessagesWhileNodesHang(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(4)
		var fronts []*front
		for _, n := range nodes {
			fronts = append(fronts, simulated(s, n))
			defer fronts[len(fronts)-1].Close()
		}
		c, subscriber, other := fronts[0].dialInMemory(), fronts[1].dialInMemory(), fronts[2].dialInMemory()
		for i := range 100 {
			c.talk(fmt.Sprintf("SET %d v => +OK", i))
		}
		subscriber.talk("SUBSCRIBE x => [subscribe x :1]")
		other.talk("SUBSCRIBE x => [subscribe x :1]")
		harness.BackupsRead(s.T, harness.OnlyNodes(nodes)...)

		nodes[2].Freeze()
		defer nodes[2].Thaw()
		if keys := c.figure("db0:keys"); keys != 100 {
			s.T.Errorf("while one node hangs, INFO has %d keys", keys)
		}
		c.talk("PUBSUB NUMSUB x => -UNAVAILABLE… \n PUBLISH x v => :2")
		subscriber.hears("[message x v]")

		nodes[3].Freeze()
		defer nodes[3].Thaw()
		fronts[0].forgetCount()
		began := time.Now()
		if info := c.do("INFO"); time.Since(began) > censusWait || strings.Contains(info, "Keyspace") || !strings.Contains(info, "loading:0") {
			s.T.Errorf("while an owner and its backup hang, INFO takes %v:\n%s", time.Since(began), info)
		}
		late := fronts[0].dialInMemory()
		late.talk("SUBSCRIBE x => [subscribe x :1]")
		c.do("PUBLISH", "x", "later")
		late.hears("[message x later]")
		fronts[0].expectErrors("gap", 0)
	})
}

func TestSimSubscriberIsClosedOnlyForALoss(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		here, there := simulated(s, nodes[0]), simulated(s, nodes[1])
		defer here.Close()
		defer there.Close()
		publisher, subscriber, other := here.dialInMemory(), there.dialInMemory(), there.dialInMemory()
		subscriber.talk("SUBSCRIBE x => [subscribe x :1]")
		other.talk("SUBSCRIBE y => [subscribe y :1]")
		partition := func(length time.Duration) {
			s.Isolate(nodes[1])
			publisher.talk("PUBLISH x v => :1")
			time.Sleep(length)
			s.Net.Heal()
			time.Sleep(10 * time.Second)
		}
		partition(10 * time.Second)
		subscriber.hears("[message x v]")
		partition(40 * time.Second)
		subscriber.hears("closed")
		publisher.talk("PUBLISH y v => :1")
		other.hears("[message y v]")
		there.expectErrors("gap", 1)
		there.expectClosed("gap")
	})
}

// A backup answers these reads at once, except that of WATCH. It needs a version, and so waits for the failover.
func TestSimReadsOutlastAHangingNode(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		s.Near = time.Second
		nodes := s.Cluster(3)
		f := simulated(s, nodes[0])
		defer f.Close()
		absent := s.OwnedBy(nodes[2], "redis-0", 2)
		written := ""
		for _, key := range s.OwnedBy(nodes[1], "redis-0", 50) {
			if nodes[0].Where("redis-0", key).Backups[0] == nodes[2].Name() {
				written = key
			}
		}
		s.Settled()
		f.dialInMemory().talk("SET " + written + " v => +OK")
		harness.BackupsRead(s.T, harness.OnlyNodes(nodes)...)

		nodes[2].Freeze()
		defer nodes[2].Thaw()
		var clients sync.WaitGroup
		clients.Go(func() { f.dialInMemory().talk("SET " + written + " v => +OK") })
		time.Sleep(100 * time.Millisecond) // the write waits for the backup
		for _, script := range []string{
			"GET " + written + " => v",
			"GET " + absent[0] + " => nil",
			"TTL " + absent[0] + " => :-2",
			"MGET " + absent[0] + " " + absent[1] + " => [nil nil]",
		} {
			began := time.Now()
			f.dialInMemory().talk(script)
			if took := time.Since(began); took > 100*time.Millisecond {
				s.T.Errorf("%s takes %v", script, took)
			}
		}
		f.dialInMemory().talk("WATCH " + absent[0] + " => +OK")
		clients.Wait()
	})
}
