package calls

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// Listings go on while members join, leave and crash, and while other keys are written. Each page
// is read on a random node. A page may fail, and is then repeated with the same cursor.
func TestSimKeysWhileMembersChange(t *testing.T) {
	harness.EachSeed(t, 3, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
			const stay, deleted = 400, 50
			nodes, r := s.Cluster(3), rand.New(rand.NewPCG(seed, 1))
			s.Fill(stay + deleted)
			for i := range deleted {
				if err := nodes[0].Keep.Delete(context.Background(), harness.Kept(stay+i)); err != nil {
					t.Fatal(err)
				}
			}
			ctx, stop := context.WithCancel(context.Background())
			var clients sync.WaitGroup
			defer clients.Wait()
			defer stop()
			clients.Go(func() { changeKeys(s, ctx) })
			for _, count := range []int{25, 1000} {
				clients.Go(func() {
					for r := rand.New(rand.NewPCG(seed, uint64(count))); ctx.Err() == nil; {
						checkListing(s, r, count, stay)
					}
				})
			}
			for i, change := range []func(*harness.SimNode){s.Leave, func(n *harness.SimNode) { s.Crash(false, n) }, func(n *harness.SimNode) { s.Crash(true, n) }} {
				s.Join(fmt.Sprint("new", i))
				s.Agreed()
				s.BackedUp(1)
				change(s.Pick(r))
				s.Agreed()
				s.BackedUp(1)
			}
		})
	})
}

// changeKeys sets and deletes keys beside those of fill, until ctx ends.
func changeKeys(s *harness.Simulation, ctx context.Context) {
	for r := rand.New(rand.NewPCG(s.Seed, 2)); ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		c, key := s.Pick(r).Keep, fmt.Sprint("changing", r.IntN(100))
		if r.IntN(2) == 0 { // these calls may fail: their keys may be listed or not
			_ = c.Set(ctx, key, nil)
		} else {
			_ = c.Delete(ctx, key)
		}
	}
}

// checkListing lists all keys once. Of the keys of fill it expects exactly the first stay.
func checkListing(s *harness.Simulation, r *rand.Rand, count, stay int) {
	listed, deadline := make(map[string]bool), time.Now().Add(time.Minute)
	for cursor, done := uint64(0), false; !done; time.Sleep(5 * time.Millisecond) {
		keys, next, err := s.Pick(r).Keep.KeysPage(context.Background(), cursor, count)
		if err != nil && (!errors.Is(err, cluster.ErrUnavailable) && !errors.Is(err, cluster.ErrClosed) || time.Now().After(deadline)) {
			s.Errorf("a page: %v", err)
			return
		}
		for _, key := range keys {
			if listed[key] {
				s.Errorf("%s is listed twice", key)
			}
			listed[key] = true
		}
		cursor, done = next, next == 0 && err == nil
	}
	for i := range stay {
		if !listed[harness.Kept(i)] {
			s.Errorf("%s is not listed", harness.Kept(i))
			return
		}
		delete(listed, harness.Kept(i))
	}
	for key := range listed {
		if !strings.HasPrefix(key, "changing") {
			s.Errorf("%s is listed, and was deleted", key)
		}
	}
}
