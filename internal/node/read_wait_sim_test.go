package node_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// waitForFailover opens the caches again, with Options.WaitForFailover.
func (h *hang) waitForFailover(writeTimeout time.Duration) {
	o := cluster.Options[string]{TTL: time.Hour, WaitForFailover: true, WriteTimeout: writeTimeout}
	h.caches = harness.OpenEach(h.T, harness.OnlyNodes(h.nodes), "sessions", o)
}

func TestSimWaitingReadsLeaveRoomForWrites(t *testing.T) {
	slow.Test(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the limits count processors
	simulateHang(t, nil, func(h *hang) {
		h.waitForFailover(0)
		ctx, c := context.Background(), h.caches[1]
		hung, healthy := h.heldBy(0, 1, 1)[0], h.heldBy(1, 2, 1)[0]
		h.set(healthy, "v")
		h.nodes[0].Freeze()
		defer h.resume()
		for range registry.CallsPerProcessor {
			h.calls.Go(func() { _, _ = c.Read(ctx, hung) })
		}
		time.Sleep(1500 * time.Millisecond)
		if waiting := h.nodes[1].Stats().Traffic.Waiting; waiting < registry.CallsPerProcessor {
			h.Errorf("%d reads wait", waiting)
		}
		if err := c.Delete(ctx, healthy); err != nil {
			h.Errorf("a Delete at a healthy owner returns %v", err)
		}
		h.calls.Wait()
	})
}

// Each of 100 users saves a session while a replica hangs, and reads it meanwhile.
func TestSimWaitForFailoverLogsNobodyOut(t *testing.T) {
	for _, failover := range []time.Duration{0, time.Second, 15 * time.Second} {
		t.Run(failover.String(), func(t *testing.T) {
			simulateHang(t, func(c *cluster.Config) { c.Failover = failover }, func(h *hang) {
				h.waitForFailover(0)
				ctx := context.Background()
				for user := range 100 {
					h.set(fmt.Sprint("user", user), "old")
				}
				h.nodes[0].Freeze()
				defer h.resume()
				h.succeeds("Keys", func() error {
					for _, err := range h.caches[1].Keys(ctx) {
						if err != nil {
							return err
						}
					}
					return nil
				})
				for user := range 100 {
					c, key := h.caches[1+user%2], fmt.Sprint("user", user)
					h.succeeds("Set", func() error { return c.Set(ctx, key, "new") })
					time.Sleep(2 * time.Millisecond)
					for _, c := range h.caches[1:] {
						h.readsSucceed(c, key)
					}
				}
				h.calls.Wait()
			})
		})
	}
}

// readsSucceed reads a key that has a value, and one that has none, with each kind of call.
func (h *hang) readsSucceed(c *cluster.Cache[string], key string) {
	ctx := context.Background()
	h.succeeds("Get", func() error {
		_, err := c.Get(ctx, key)
		return err
	})
	h.succeeds("GetMany", func() error {
		values, err := c.GetMany(ctx, []string{key, "no " + key})
		if err == nil && len(values) != 1 {
			return fmt.Errorf("%d values", len(values))
		}
		return err
	})
	h.succeeds("Read of a missing key", func() error {
		_, err := c.Read(ctx, "no "+key)
		if errors.Is(err, cluster.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable) {
			return nil
		}
		return fmt.Errorf("no certain miss: %w", err)
	})
}

// succeeds makes a call in the background, which must not fail.
func (h *hang) succeeds(what string, call func() error) {
	h.calls.Go(func() {
		if err := call(); err != nil {
			h.Errorf("%s returns %v", what, err)
		}
	})
}

func TestSimWriteTimeoutLimitsTheWaitForAFailover(t *testing.T) {
	const limit = 3 * time.Second
	simulateHang(t, func(c *cluster.Config) { c.Failover = 15 * time.Second }, func(h *hang) {
		ctx, key, writesOnly := context.Background(), h.heldBy(1, 0, 1)[0], h.caches[2]
		h.waitForFailover(limit)
		c := h.caches[2]
		h.set(key, "old")
		h.nodes[0].Freeze()
		defer h.resume()
		failsAfter := func(what string, want time.Duration, call func() error) {
			h.calls.Go(func() {
				begun := time.Now()
				err := call()
				if took := time.Since(begun); !errors.Is(err, cluster.ErrUnavailable) || (took-want).Abs() > want/5 {
					h.Errorf("%s returns %v after %v, want ErrUnavailable after %v", what, err, took, want)
				}
			})
		}
		failsAfter("Set", limit, func() error { return c.Set(ctx, key, "new") })
		time.Sleep(50 * time.Millisecond)
		missing := h.heldBy(0, 1, 1)[0]
		failsAfter("Read", limit, func() error {
			_, err := c.Read(ctx, missing)
			return err
		})
		failsAfter("Read with a WriteTimeout alone", time.Second, func() error {
			_, err := writesOnly.Read(ctx, missing)
			return err
		})
		h.calls.Wait()
	})
}
