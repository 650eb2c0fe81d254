//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/tests/tools/hang"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimWaitingReadsLeaveRoomForWrites(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the limits count processors
	hang.Simulate(t, nil, func(h *hang.Shop) {
		h.OpenPatient(0)
		ctx, c := context.Background(), h.Caches[1]
		hung, healthy := h.HeldBy(0, 1, 1)[0], h.HeldBy(1, 2, 1)[0]
		h.Set(healthy, "v")
		h.Nodes[0].Freeze()
		defer h.Resume()
		for range registry.CallsPerProcessor {
			h.Calls.Go(func() { _, _ = c.Read(ctx, hung) })
		}
		time.Sleep(1500 * time.Millisecond)
		if waiting := h.Nodes[1].Stats().Traffic.Waiting; waiting < registry.CallsPerProcessor {
			h.Errorf("%d reads wait", waiting)
		}
		if err := c.Delete(ctx, healthy); err != nil {
			h.Errorf("a Delete at a healthy owner returns %v", err)
		}
		h.Calls.Wait()
	})
}

// Each of 100 users saves a session while a replica hangs, and reads it meanwhile.
func TestSimFailoverLogsNobodyOut(t *testing.T) {
	for _, failover := range []time.Duration{0, time.Second, 15 * time.Second} {
		t.Run(failover.String(), func(t *testing.T) {
			hang.Simulate(t, func(c *cluster.Config) { c.Failover = failover }, func(h *hang.Shop) {
				h.OpenPatient(0)
				ctx := context.Background()
				for user := range 100 {
					h.Set(fmt.Sprint("user", user), "old")
				}
				h.Nodes[0].Freeze()
				defer h.Resume()
				h.Succeeds("Keys", func() error {
					for _, err := range h.Caches[1].Keys(ctx) {
						if err != nil {
							return err
						}
					}
					return nil
				})
				for user := range 100 {
					c, key := h.Caches[1+user%2], fmt.Sprint("user", user)
					h.Succeeds("Set", func() error { return c.Set(ctx, key, "new") })
					time.Sleep(2 * time.Millisecond)
					for _, c := range h.Caches[1:] {
						readsSucceed(h, c, key)
					}
				}
				h.Calls.Wait()
			})
		})
	}
}

// readsSucceed reads a key that has a value, and one that has none, with each kind of call.
func readsSucceed(h *hang.Shop, c *cluster.Cache[string], key string) {
	ctx := context.Background()
	h.Succeeds("Get", func() error {
		_, err := c.Get(ctx, key)
		return err
	})
	h.Succeeds("GetMany", func() error {
		values, err := c.GetMany(ctx, []string{key, "no " + key})
		if err == nil && len(values) != 1 {
			return fmt.Errorf("%d values", len(values))
		}
		return err
	})
	h.Succeeds("Read of a missing key", func() error {
		_, err := c.Read(ctx, "no "+key)
		if errors.Is(err, cluster.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable) {
			return nil
		}
		return fmt.Errorf("no certain miss: %w", err)
	})
}

func TestSimRequestTimeoutLimitsTheWaitForAFailover(t *testing.T) {
	const limit = 3 * time.Second
	hang.Simulate(t, func(c *cluster.Config) { c.Failover, c.RequestTimeout = 15*time.Second, limit }, func(h *hang.Shop) {
		ctx, key := context.Background(), h.HeldBy(1, 0, 1)[0]
		c := harness.Open(t, h.Nodes[2].Node, "sessions", cluster.Options[string]{TTL: time.Hour})
		h.Set(key, "old")
		h.Nodes[0].Freeze()
		defer h.Resume()
		failsAfter := func(what string, want time.Duration, call func() error) {
			h.Calls.Go(func() {
				begun := time.Now()
				err := call()
				if took := time.Since(begun); !errors.Is(err, cluster.ErrUnavailable) || (took-want).Abs() > want/5 {
					h.Errorf("%s returns %v after %v, want ErrUnavailable after %v", what, err, took, want)
				}
			})
		}
		failsAfter("Set", limit, func() error { return c.Set(ctx, key, "new") })
		time.Sleep(50 * time.Millisecond)
		missing := h.HeldBy(0, 1, 1)[0]
		failsAfter("Read", limit, func() error {
			_, err := c.Read(ctx, missing)
			return err
		})
		h.Calls.Wait()
	})
}
