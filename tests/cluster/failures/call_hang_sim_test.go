//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/hang"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimClaimsWinOrLoseWhileAReplicaHangs(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), claimsWinOrLose)
}

// Two replicas claim each of 250 keys with the same value. The first claims begin in the moment of the hang.
func claimsWinOrLose(s *harness.Simulation) {
	h := hang.New(s)
	h.OpenPatient(hang.WritesWithin)
	ctx := context.Background()
	claims := []func(c *cluster.Cache[string], key string) error{
		func(c *cluster.Cache[string], key string) error { return c.Set(ctx, key, "mine", cluster.IfAbsent()) },
		func(c *cluster.Cache[string], key string) error { return c.SetIf(ctx, key, "mine", cluster.Version{}) },
		func(c *cluster.Cache[string], key string) error {
			return c.SetMany(ctx, []cluster.Write[string]{{Key: key, Value: "mine", Options: []cluster.SetOption{cluster.IfAbsent()}}})
		},
	}
	var won [250]atomic.Int32
	var undecided atomic.Int32
	h.Nodes[0].Freeze()
	defer h.Resume()
	for i := range won {
		for _, c := range h.Caches[1:] {
			h.Calls.Go(func() {
				err := claims[i%len(claims)](c, fmt.Sprint("claim", i))
				if err == nil {
					won[i].Add(1)
				} else if !errors.Is(err, cluster.ErrChanged) {
					undecided.Add(1)
				}
			})
		}
		time.Sleep(10 * time.Millisecond)
	}
	h.Calls.Wait()
	if count := undecided.Load(); count > 0 {
		h.Errorf("%d of %d claims neither win nor lose", count, 2*len(won))
		return
	}
	for i := range won {
		if count := won[i].Load(); count != 1 {
			h.Errorf("key %d has %d winners", i, count)
		}
	}
}

func TestSimSentClaimStaysInDoubt(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), sentClaimStaysInDoubt)
}

// The owner executes a claim, and hangs before it has answered. The value that the caller then finds may be anybody's.
func sentClaimStaysInDoubt(s *harness.Simulation) {
	h := hang.New(s)
	h.OpenPatient(0)
	ctx, key := context.Background(), h.HeldBy(0, 2, 1)[0]
	h.Net.SetLink(h.Nodes[1].Host.Name(), h.Nodes[0].Host.Name(), simnet.Link{Latency: 50 * time.Millisecond})
	h.Net.SetLink(h.Nodes[0].Host.Name(), h.Nodes[2].Host.Name(), simnet.Link{Latency: 20 * time.Millisecond})
	h.Calls.Go(func() {
		if err := h.Caches[1].Set(ctx, key, "mine", cluster.IfAbsent()); !errors.Is(err, cluster.ErrUnavailable) {
			h.Errorf("the claim returns %v", err)
		}
	})
	for h.Nodes[0].Stats().Traffic.WritingBytes == 0 {
		time.Sleep(time.Millisecond)
	}
	h.Nodes[0].Freeze()
	defer h.Resume()
	h.Calls.Wait()
	h.Expect(h.Caches[1:], key, "mine")
}

func TestSimOnlyAClaimReadsFirst(t *testing.T) {
	hang.Simulate(t, nil, func(h *hang.Shop) {
		ctx, keys := context.Background(), h.HeldBy(0, 2, 2)
		h.OpenPatient(0)
		c := h.Caches[1]
		count := func() (reads, writes uint64) {
			sent := h.Nodes[1].Stats().Traffic.Latency
			return sent["get"].Count, sent["set"].Count
		}
		expect := func(what string, wantReads, wantWrites uint64, want error, call func() error) {
			readsBefore, writesBefore := count()
			err := call()
			reads, writes := count()
			if reads-readsBefore != wantReads || writes-writesBefore != wantWrites || !errors.Is(err, want) {
				h.Errorf("%s sends %d reads and %d writes, and returns %v", what, reads-readsBefore, writes-writesBefore, err)
			}
		}
		expect("a Set", 0, 1, nil, func() error { return c.Set(ctx, keys[0], "v") })
		expect("IfPresent", 0, 1, nil, func() error { return c.Set(ctx, keys[0], "v", cluster.IfPresent()) })
		expect("a claim that wins", 1, 1, nil, func() error { return c.Set(ctx, keys[1], "v", cluster.IfAbsent()) })
		expect("a claim that loses", 1, 0, cluster.ErrChanged, func() error { return c.Set(ctx, keys[1], "v", cluster.IfAbsent()) })
	})
}

func TestSimWritesWaitForAnOverdueOwner(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), writesWaitForAnOverdueOwner)
}

// A member and a client count and touch keys, once the heartbeats of their owner are overdue. That owner is
// first back in time, and then replaced.
func writesWaitForAnOverdueOwner(s *harness.Simulation) {
	h := hang.New(s)
	ctx, keys := context.Background(), h.OwnedBy(h.Nodes[0], "counts", 20)
	callers := []*cluster.Node{h.Nodes[1].Node, s.StartClient("client", s.Addrs()).Node}
	defer callers[1].Close()
	caches := harness.AllPatient(harness.OpenEach(s.T, callers, "counts", cluster.Options[int]{}), 0)
	write := func() {
		for _, c := range caches {
			for _, key := range keys {
				h.Succeeds("Add", func() error {
					_, err := cluster.Add(ctx, c, key, 1)
					return err
				})
				h.Succeeds("Touch", func() error { return c.Touch(ctx, key, time.Hour) })
			}
		}
	}
	for _, key := range keys {
		h.Succeeds("Set", func() error { return caches[0].Set(ctx, key, 0) })
	}
	h.Calls.Wait()
	for _, isReplaced := range []bool{false, true} {
		h.Nodes[0].Freeze()
		time.Sleep(1100 * time.Millisecond)
		write()
		time.Sleep(50 * time.Millisecond)
		if isReplaced {
			h.Calls.Wait()
		}
		h.Resume()
		h.Calls.Wait()
	}
	for _, key := range keys {
		if got, err := caches[0].Get(ctx, key); got != 4 {
			h.Errorf("4 calls of Add have counted %d, %v", got, err)
		}
	}
}
