//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func noNearCopies(c *cluster.Config) { c.NearTTL = -1 }

// remoteKeys returns keys of a cache that one node owns, and of which another has no backup.
func remoteKeys(s *harness.Simulation, owner, reader *harness.SimNode, cache string, count int) []string {
	return slices.DeleteFunc(s.OwnedBy(owner, cache, 8*count), func(key string) bool {
		return slices.Contains(owner.Where(cache, key).Backups, reader.Name())
	})[:count]
}

// readingValues stores values of that size, and returns a call that reads one over the network. The links take turns.
func readingValues(s *harness.Simulation, owners, readers []*harness.SimNode, size, whichKey int) func(i int) error {
	var reads []func() error
	for _, reader := range readers {
		for _, owner := range owners {
			if owner == reader {
				continue
			}
			key := remoteKeys(s, owner, reader, "c", 2)[whichKey]
			if err := reader.C.Set(s.T.Context(), key, make([]byte, size)); err != nil {
				s.T.Fatal(err)
			}
			reads = append(reads, func() error {
				_, err := reader.C.Get(s.T.Context(), key)
				return err
			})
		}
	}
	return func(i int) error { return reads[i%len(reads)]() }
}

// Links of 20 Mbit/s carry 7.5 MB a second together. Four fifths of that fit only if few hedged reads bring a value twice.
// That is not so for values that take far longer than a read waits for its owner.
func TestSimReadsThatFillTheLinks(t *testing.T) {
	for size, percentAfter := range map[int]int{20_000: 80, 250_000: 33} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			const seconds = 8
			nodes := onSlowLinks(s, 20, 0, noNearCopies)
			read, peak := readingValues(s, nodes, nodes, size, 0), 7_500_000/size
			var small callResults
			var beside sync.WaitGroup
			readSmall := readingValues(s, nodes, nodes, 400, 1)
			beside.Go(func() { small = offerCalls(20, 2*time.Second, seconds*time.Second, readSmall) })
			during := offerCalls(2*peak, 2*time.Second, seconds*time.Second, read)
			beside.Wait()
			t.Logf("%d bytes, %d %% of the peak: %v; small reads: %v", size, 100*during.done/seconds/peak, during, small)
			if during.done < seconds*peak*7/10 || during.failed > during.refused/4 || !small.allDoneWithin(100*time.Millisecond) {
				s.Errorf("values of %d bytes, of which the links carry %d: %v; small reads: %v", size, seconds*peak, during, small)
			}
			after := offerCalls(peak*percentAfter/100, 2*time.Second, 2*time.Second, read)
			t.Log(after)
			if !after.allDoneWithin(time.Second) {
				s.Errorf("values of %d bytes, at %d %% of the peak: %v", size, percentAfter, after)
			}
			var counted uint64
			for _, n := range nodes {
				counted += n.C.Stats().OverloadedReads
			}
			if counted < uint64(during.refused) {
				s.Errorf("%d reads were refused after the warm-up, and %d counted in all", during.refused, counted)
			}
		})
	}
}

// The backup cannot send all values at once, and the owner never answers.
func TestSimBusyBackupAnswersForAPausedOwner(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := onSlowLinks(s, 20, 0, noNearCopies)
		read := readingValues(s, nodes[:1], nodes[1:2], 100_000, 0)
		nodes[0].Freeze()
		defer nodes[0].Thaw()
		if reads := offerCalls(100, 0, 100*time.Millisecond, read); !reads.allDoneWithin(time.Second) {
			s.Errorf("%v", reads)
		}
	})
}

func TestSimSmallCallsPassLoadedValues(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := onSlowLinks(s, 20, 0)
		load := func(context.Context, string) ([]byte, error) { return make([]byte, 100_000), nil }
		c := harness.OpenEach(t, harness.OnlyNodes(nodes), "loaded", cluster.Options[[]byte]{Load: load})[0]
		var loads sync.WaitGroup
		defer loads.Wait()
		for _, key := range remoteKeys(s, nodes[1], nodes[0], "loaded", 15) {
			loads.Go(func() {
				_, err := c.Get(s.T.Context(), key)
				time.Sleep(2 * time.Second)
				if _, stored := c.Read(s.T.Context(), key); err != nil || stored != nil {
					s.Errorf("the load returns %v, and the read after it %v", err, stored)
				}
			})
		}
		key := s.OwnedBy(nodes[1], "c", 1)[0]
		reads := offerCalls(20, 0, time.Second, func(int) error {
			_, err := nodes[0].C.Read(s.T.Context(), key)
			if errors.Is(err, cluster.ErrNotFound) {
				return nil
			}
			return fmt.Errorf("no miss: %w", err)
		})
		if !reads.allDoneWithin(200 * time.Millisecond) {
			s.Errorf("small reads: %v", reads)
		}
	})
}

// Only the owner's link is slow. A single value trickles, and several are put off.
func TestSimBackupAnswersForASlowOwner(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := onSlowLinks(s, 30, 0, noNearCopies)
		read := readingValues(s, nodes[:1], nodes[1:2], 1_000_000, 0)
		s.Net.SetUplink(nodes[0].Host.Name(), simnet.Uplink{Bandwidth: 7e6 / 8, Queue: 20 * time.Millisecond})
		for i := range 8 {
			if err := read(i); err != nil {
				s.Errorf("read %d: %v", i, err)
			}
		}
	})
}
