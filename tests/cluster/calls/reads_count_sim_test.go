//go:build long

package calls

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Six nodes have room for 3,000 sessions. Each request of a bot makes a new one, and each of a user reads theirs on any node.
// After every twenty reads, the oldest user goes and a new one logs in.
func TestSimActiveSessionsOutlastBots(t *testing.T) {
	const users, reads, sessionBytes = 600, 10_000, 400
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Memory, c.MaxValue = 1000*(sessionBytes+160), 32<<10 }
		nodes, random := s.Cluster(6), rand.New(rand.NewPCG(1, 1))
		logIn := func(key string) {
			if err := s.Pick(random).Keep.Set(s.T.Context(), key, make([]byte, sessionBytes)); err != nil {
				s.T.Fatal(err)
			}
		}
		isLoggedIn := func(user int) bool {
			_, err := s.Pick(random).Keep.Get(s.T.Context(), harness.Kept(user))
			return err == nil
		}
		misses, oldest := 0, 0
		for i := -reads; i < reads; i++ { // the first half fills the nodes
			logIn(fmt.Sprint("bot", i))
			if i%20 == 0 {
				logIn(harness.Kept(oldest + users))
				oldest++
			}
			if user := oldest + random.IntN(users); !isLoggedIn(user) {
				logIn(harness.Kept(user))
				if i >= 0 {
					misses++
				}
			}
			time.Sleep(time.Millisecond)
		}
		var active []int
		for user := oldest; user < oldest+users; user++ {
			if isLoggedIn(user) {
				active = append(active, user)
			}
		}
		s.Crash(false, nodes[0])
		s.Agreed()
		lost := 0
		for _, user := range active {
			if !isLoggedIn(user) {
				lost++
			}
		}
		missed, lostPercent := 1000*float64(misses)/reads, 100*float64(lost)/float64(len(active))
		t.Logf("%.1f of 1,000 reads miss, and a crash loses %.1f %% of the active sessions", missed, lostPercent)
		if missed > 10 || lostPercent > 1.5 {
			s.Errorf("want at most 10, and 1.5 %%")
		}
	})
}
