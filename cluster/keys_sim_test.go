package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/tests/tools/sim"
)

// Listings go on while members join, leave and crash, and while other keys are written. Each page
// is read on a random node. A page may fail, and is then repeated with the same cursor.
func TestSimKeysWhileMembersChange(t *testing.T) {
	eachSeed(t, 3, func(t *testing.T, seed uint64) {
		simulate(t, seed, sim.LAN(), func(s *simulation) {
			const stay, deleted = 400, 50
			nodes, r := s.cluster(3), rand.New(rand.NewPCG(seed, 1))
			s.fill(stay + deleted)
			for i := range deleted {
				if err := nodes[0].keep.Delete(context.Background(), kept(stay+i)); err != nil {
					t.Fatal(err)
				}
			}
			ctx, stop := context.WithCancel(context.Background())
			var clients sync.WaitGroup
			defer clients.Wait()
			defer stop()
			clients.Go(func() { s.changeKeys(ctx) })
			for _, count := range []int{25, 1000} {
				clients.Go(func() {
					for r := rand.New(rand.NewPCG(seed, uint64(count))); ctx.Err() == nil; {
						s.checkListing(r, count, stay)
					}
				})
			}
			for i, change := range []func(*simNode){s.leave, func(n *simNode) { s.crash(false, n) }, func(n *simNode) { s.crash(true, n) }} {
				s.join(fmt.Sprint("new", i))
				s.agreed()
				s.backedUp(1)
				change(s.pick(r))
				s.agreed()
				s.backedUp(1)
			}
		})
	})
}

// changeKeys sets and deletes keys beside those of fill, until ctx ends.
func (s *simulation) changeKeys(ctx context.Context) {
	for r := rand.New(rand.NewPCG(s.seed, 2)); ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		c, key := s.pick(r).keep, fmt.Sprint("changing", r.IntN(100))
		if r.IntN(2) == 0 { // these calls may fail: their keys may be listed or not
			_ = c.Set(ctx, key, nil)
		} else {
			_ = c.Delete(ctx, key)
		}
	}
}

// checkListing lists all keys once. Of the keys of fill it expects exactly the first stay.
func (s *simulation) checkListing(r *rand.Rand, count, stay int) {
	listed, deadline := make(map[string]bool), time.Now().Add(time.Minute)
	for cursor, done := uint64(0), false; !done; time.Sleep(5 * time.Millisecond) {
		keys, next, err := s.pick(r).keep.KeysPage(context.Background(), cursor, count)
		if err != nil && (!errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrClosed) || time.Now().After(deadline)) {
			s.errorf("a page: %v", err)
			return
		}
		for _, key := range keys {
			if listed[key] {
				s.errorf("%s is listed twice", key)
			}
			listed[key] = true
		}
		cursor, done = next, next == 0 && err == nil
	}
	for i := range stay {
		if !listed[kept(i)] {
			s.errorf("%s is not listed", kept(i))
			return
		}
		delete(listed, kept(i))
	}
	for key := range listed {
		if !strings.HasPrefix(key, "changing") {
			s.errorf("%s is listed, and was deleted", key)
		}
	}
}

// A listing waits for a new owner after a crash, and fails while an owner is paused.
func TestSimKeysWithoutAnOwner(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		nodes := s.cluster(4)
		want := fillCache(t, nodes[0].keep, 200)
		s.backedUp(1)
		s.kill(nodes[3])
		wantKeys(t, nodes[0].keep, want...)
		s.agreed()
		s.backedUp(1)

		nodes[2].freeze()
		var failure error
		for _, failure = range nodes[0].keep.Keys(context.Background()) {
		}
		nodes[2].thaw()
		if !errors.Is(failure, ErrUnavailable) || !strings.Contains(failure.Error(), nodes[2].Name()) {
			t.Errorf("while an owner is paused: %v", failure)
		}
	})
}

func TestSimKeysBelowFence(t *testing.T) {
	simulate(t, 21, sim.LAN(), func(s *simulation) {
		nodes := newFenced(s, 3).all()
		s.fill(50)
		n := nodes[0]
		s.isolate(n)
		eventually(t, "it is fenced off", n.authority.FencedOff)
		if keys, _, err := n.keep.KeysPage(context.Background(), 0, 0); !errors.Is(err, errFenced) {
			t.Errorf("%d keys, error %v", len(keys), err)
		}
		// It does not answer other members either, not even for a slot that it still serves.
		for slot := range cache.Slots {
			x := codec.ListKeys{Cache: n.keep.Name(), From: codec.SlotStart(slot), Count: 10, Slots: []int{slot}}
			if p := n.server.ListKeys(x); !p.Stalled || p.Next != x.From || len(p.Keys) > 0 {
				t.Fatalf("slot %d: %+v", slot, p)
			}
		}
	})
}
