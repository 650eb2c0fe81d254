package redisfront

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// simulated returns a server for clients in memory.
func simulated(s *harness.Simulation, n *harness.SimNode) *front {
	server, err := New(n.Node, Options{})
	if err != nil {
		s.T.Fatal(err)
	}
	return &front{Server: server, t: s.T}
}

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
		late.hears("closed") // the silent nodes may publish without knowing of it
		fronts[0].expectErrors("gap", 1)
	})
}
