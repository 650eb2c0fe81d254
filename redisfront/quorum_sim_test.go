//go:build long

package redisfront

import (
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// firstOfTwo returns the server of a node whose Fence needs a second node.
func firstOfTwo(s *harness.Simulation) *front {
	s.Change = func(c *cluster.Config) { c.Fence = 2 }
	server, err := New(s.Join("n1").Node, patterns(s.T, "s:*=s"))
	if err != nil {
		s.T.Fatal(err)
	}
	return &front{Server: server, t: s.T}
}

func TestSimFirstCommandWaitsForTheQuorum(t *testing.T) {
	for _, idle := range []time.Duration{0, time.Minute} {
		harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
			f := firstOfTwo(s)
			defer f.Close()
			time.Sleep(idle)
			f.dialOwn().talk("PING => +PONG")
			var clients sync.WaitGroup
			for _, command := range []string{
				"SET s:k v => +OK", "GET a => nil", "INCR n => :1", "WATCH a => +OK", "KEYS none => []", "PUBLISH x v => :0",
				"MULTI => +OK \n DEL b => +QUEUED \n EXEC => [:0]",
			} {
				clients.Go(func() { f.dialOwn().talk(command) })
			}
			time.Sleep(2 * time.Second)
			other, err := New(s.Join("n2").Node, patterns(s.T, "s:*=s"))
			if clients.Wait(); err != nil {
				s.T.Fatal(err)
			}
			_ = other.Close()
		})
	}
}

func TestSimOnlyTheFirstCommandsWaitForAQuorum(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		f := firstOfTwo(s)
		defer f.Close()
		c := f.dialOwn()
		c.talk("SET k v => -UNAVAILABLE …Fence…")
		began := time.Now()
		if c.talk("GET k => -UNAVAILABLE …Fence…"); time.Since(began) > 0 {
			s.T.Errorf("the second command has waited for %v", time.Since(began))
		}
	})
}
