//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/redisfront"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A client repeats a block after a conflict. So EXEC must not report one for a write that was made, whenever the
// owner's answer is lost.
func TestSimWatchReportsNoLostAnswerAsAConflict(t *testing.T) {
	const latency = 10 * time.Millisecond
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Quiet = true
		nodes := s.Cluster(3)
		s.BackedUp(1)
		n, owner, ctx := nodes[0], nodes[1], context.Background()
		front, err1 := redisfront.New(n.Node, redisfront.Options{Password: "password"})
		listener, err2 := n.Proc.Listen(ctx, "tcp", n.Host.Addr()+":7000")
		socket, err3 := n.Proc.Dial(ctx, "tcp", n.Host.Addr()+":7000")
		if err := errors.Join(err1, err2, err3); err != nil {
			t.Fatal(err)
		}
		defer front.Close()
		go func() { _ = front.Serve(listener) }() // ends with Close
		c := redis.NewConn(socket, 0, 0)
		defer c.Close()
		do := func(name string, args ...any) any {
			reply, err := c.Do(name, args...)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			return reply
		}
		do("AUTH", "password")
		s.Net.SetLink(owner.Host.Name(), n.Host.Name(), simnet.Link{Latency: latency})

		var lostAnswers [2]int // for a key without a value, and with one
		for i, key := range s.OwnedBy(owner, "redis-0", 20) {
			if i%2 == 1 {
				do("SET", key, 0)
			}
			do("WATCH", key)
			do("MULTI")
			do("INCR", key)
			time.AfterFunc(time.Duration(i/2)*latency/2, func() { s.Net.ResetStreams(owner.Host.Name(), n.Host.Name()) })
			reply := fmt.Sprint(do("EXEC"))
			time.Sleep(2 * time.Second) // the nodes connect again
			switch value, _ := redis.Int(do("GET", key), nil); {
			case strings.HasPrefix(reply, "[UNAVAILABLE") && value <= 1:
				lostAnswers[i%2] += value
			case reply != "[1]" || value != 1:
				s.Errorf("EXEC %d returns %s, and the key has %d", i, reply, value)
			}
		}
		if lostAnswers[0] == 0 || lostAnswers[1] == 0 {
			s.Errorf("the answers of %v writes were lost, want some of both kinds", lostAnswers)
		}
	})
}
