//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

const patientFor = 10 * time.Second

func openTexts(t *testing.T, n *harness.SimNode, name string) *cluster.Cache[string] {
	return harness.Patient(harness.Open(t, n.Node, name, cluster.Options[string]{}), patientFor)
}

// A process that goes on after a pause has lost its quorum, and gets it back in a moment. Its calls wait for that.
func TestSimFenceCallsWaitAfterPause(t *testing.T) {
	for _, pause := range []time.Duration{2100 * time.Millisecond, 10 * time.Second} {
		harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
			harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
				s.Near, s.Change = -1, fenceOfTwo
				ctx, n := context.Background(), s.Cluster(3)[0]
				c, cleared := openTexts(s.T, n, "patient"), openTexts(s.T, n, "cleared")
				own, other := harness.OwnedKey(n.Node, "patient", true), harness.OwnedKey(n.Node, "patient", false)
				if err := errors.Join(c.Set(ctx, "read", "v"), cleared.Set(ctx, "k", "v")); err != nil {
					s.T.Fatal(err)
				}
				n.Freeze()
				time.Sleep(pause)
				n.Thaw()
				var calls sync.WaitGroup
				for name, call := range map[string]func() error{
					"Set of its own key":   func() error { return c.Set(ctx, own, "v") },
					"Set of another's key": func() error { return c.Set(ctx, other, "v") },
					"Delete":               func() error { return c.Delete(ctx, "deleted") },
					"Clear":                func() error { return cleared.Clear(ctx) },
					"InvalidateTags":       func() error { return c.InvalidateTags(ctx, "tag") },
					"Update": func() error {
						_, err := c.Update(ctx, "updated", func(string, bool) (string, error) { return "v", nil })
						return err
					},
				} {
					calls.Go(func() {
						if err := call(); err != nil {
							s.Errorf("%s after a pause of %v: %v", name, pause, err)
						}
					})
				}
				calls.Wait()
			})
		})
	}
}

// If the process goes on in a partition, its writes do not succeed, and soon fail at once again.
func TestSimFencePausedIntoPartition(t *testing.T) {
	harness.Simulate(t, 9, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = fenceOfTwo
		ctx, n := context.Background(), s.Cluster(3)[0]
		c := openTexts(s.T, n, "patient")
		own := harness.OwnedKey(n.Node, "patient", true)
		n.Freeze()
		s.Isolate(n)
		time.Sleep(5 * time.Second)
		n.Thaw()
		for _, within := range []time.Duration{patientFor, 0} {
			begin := time.Now()
			if err := c.Set(ctx, own, "v"); !errors.Is(err, cluster.ErrUnavailable) || time.Since(begin) > within {
				s.Errorf("after %v: %v", time.Since(begin), err)
			}
		}
	})
}

// Just after a pause, the node does not know yet whether it has a quorum. A Wait that ends then may have missed a change.
func TestSimFenceWaitEndsAfterPause(t *testing.T) {
	harness.Simulate(t, 9, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = fenceOfTwo
		n := s.Cluster(3)[0]
		c := openTexts(s.T, n, "patient")
		own := harness.OwnedKey(n.Node, "patient", true)
		ctx, cancel := context.WithTimeout(s.T.Context(), 3200*time.Millisecond)
		defer cancel()
		ended := make(chan error, 1)
		go func() { // ends with ctx
			_, err := c.Wait(ctx, own, cluster.Version{})
			ended <- err
		}()
		time.Sleep(100 * time.Millisecond)
		n.Freeze()
		s.Isolate(n)
		time.Sleep(3 * time.Second)
		n.Thaw()
		if err := <-ended; !errors.Is(err, cluster.ErrUnavailable) || !errors.Is(err, context.DeadlineExceeded) {
			s.Errorf("Wait returns %v", err)
		}
	})
}

// After a pause, CacheNames waits for the quorum. Without one, its list is not complete.
func TestSimFenceCacheNamesAfterPause(t *testing.T) {
	harness.Simulate(t, 9, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = fenceOfTwo
		n := s.Cluster(3)[0]
		afterPause := func() error {
			n.Freeze()
			time.Sleep(2100 * time.Millisecond)
			n.Thaw()
			_, err := node.Of(n).Listings.CacheNames(s.T.Context())
			return err
		}
		if err := afterPause(); strings.Contains(fmt.Sprint(err), "Fence") { // it may still lack its connection to the third
			s.Errorf("with a quorum: %v", err)
		}
		s.Isolate(n)
		time.Sleep(30 * time.Second) // it gives the others up
		if err := afterPause(); !errors.Is(err, cluster.ErrUnavailable) || !strings.Contains(err.Error(), "Fence") {
			s.Errorf("without a quorum: %v", err)
		}
	})
}
