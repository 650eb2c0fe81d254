package node_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// These tests are about clusters in which every backup answers reads.

// withBackups runs f with one backup and with two. Its caches have no options.
func withBackups(t *testing.T, change func(*cluster.Config), f func(h *hang, backups int)) {
	for _, backups := range []int{1, 2} {
		t.Run(fmt.Sprint(backups, " backups"), func(t *testing.T) {
			set := func(c *cluster.Config) {
				c.Backups = backups
				if change != nil {
					change(c)
				}
			}
			simulateHang(t, set, func(h *hang) {
				h.caches = harness.OpenEach(h.T, harness.OnlyNodes(h.nodes), "sessions", cluster.Options[string]{})
				f(h, backups)
			})
		})
	}
}

// delay makes the messages from one node to another late.
func (h *hang) delay(from, to int, latency time.Duration) {
	late := sim.LAN()
	late.Latency = latency
	h.Net.SetLink(h.nodes[from].Host.Name(), h.nodes[to].Host.Name(), late)
}

// expectSoon is expect for reads that must not wait for a failover or a timeout.
func (h *hang) expectSoon(caches []*cluster.Cache[string], key, want string) {
	h.T.Helper()
	begun := time.Now()
	h.expect(caches, key, want)
	if took := time.Since(begun); took > 100*time.Millisecond {
		h.Errorf("the reads of %s take %v", key, took)
	}
}

func TestSimNoReadCrossesTheNetwork(t *testing.T) {
	withBackups(t, nil, func(h *hang, backups int) {
		ctx, keys := context.Background(), h.heldBy(1, 2, 2)
		key, unwritten, holders := keys[0], keys[1], h.caches[2-backups:]
		for writer, c := range h.caches {
			value := fmt.Sprint("from ", writer)
			if err := c.Set(ctx, key, value); err != nil {
				h.T.Fatal(err)
			}
			h.expect(holders, key, value)
			if err := c.Delete(ctx, key); err != nil {
				h.T.Fatal(err)
			}
			h.expect(holders, key, "")
		}
		h.expect(holders, unwritten, "")
		if values, err := h.caches[2].GetMany(ctx, keys); len(values) > 0 || err != nil {
			h.Errorf("GetMany returns %v, %v", values, err)
		}
		for _, n := range h.nodes {
			for kind := range n.Stats().Requests {
				if strings.HasPrefix(kind, "get") {
					h.Errorf("%s has sent a %q", n.Name(), kind)
				}
			}
		}
	})
}

// The backups have a write, and the answer of one is late.
func TestSimNobodyShowsAWriteEarly(t *testing.T) {
	withBackups(t, nil, func(h *hang, _ int) {
		key := h.heldBy(1, 2, 1)[0]
		h.set(key, "old")
		h.delay(2, 1, 300*time.Millisecond)
		h.store(h.caches[1], key, "new")
		time.Sleep(10 * time.Millisecond)
		h.expectSoon(h.caches[:2], key, "old")
		h.calls.Wait()
		h.expect(h.caches, key, "new") // until the validate arrives, the late backup asks the owner
		h.expectSoon(h.caches, key, "new")
	})
}

func TestSimNoReadFailsWhileABackupHangs(t *testing.T) {
	withBackups(t, func(c *cluster.Config) { c.RequestTimeout = 6 * time.Second }, func(h *hang, _ int) {
		key := h.heldBy(1, 0, 1)[0]
		h.set(key, "old")
		h.nodes[0].Freeze()
		defer h.resume()
		h.store(h.caches[2], key, "new")
		for range 19 { // the write waits for the backup's lease, which has 2 s left at least
			time.Sleep(100 * time.Millisecond)
			h.expectSoon(h.caches[1:], key, "old")
		}
		h.calls.Wait()
		h.expectSoon(h.caches[1:], key, "new")
	})
}

func TestSimMissesWhileTheOwnerHangs(t *testing.T) {
	withBackups(t, nil, func(h *hang, _ int) {
		ctx, keys := context.Background(), h.heldBy(0, 1, 3)
		h.set(keys[0], "kept")
		h.set(keys[1], "deleted")
		if err := h.caches[1].Delete(ctx, keys[1]); err != nil {
			h.T.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
		h.nodes[0].Freeze()
		defer h.resume()
		for range 40 {
			h.expectSoon(h.caches[1:], keys[0], "kept")
			h.expectSoon(h.caches[1:], keys[1], "")
			h.expectSoon(h.caches[1:], keys[2], "")
			if values, err := h.caches[2].GetMany(ctx, keys); len(values) != 1 || err != nil {
				h.Errorf("GetMany returns %v, %v", values, err)
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
}

// A backup's own Delete is visible, and the Validate is on its way.
func TestSimListingOmitsWhatABackupHasDeleted(t *testing.T) {
	withBackups(t, nil, func(h *hang, _ int) {
		key := h.heldBy(1, 2, 1)[0]
		h.set(key, "v")
		time.Sleep(10 * time.Millisecond)
		h.delay(1, 2, 300*time.Millisecond)
		h.must("a Delete", func(ctx context.Context) error { return h.caches[2].Delete(ctx, key) })
		time.Sleep(310 * time.Millisecond) // the Replicate has arrived, and was answered
		h.expect(h.caches[:2], key, "")
		for listed, err := range h.caches[0].Keys(context.Background()) {
			h.Errorf("Keys yields %q, %v", listed, err)
		}
		h.calls.Wait()
	})
}

// Only the backup is short of memory.
func TestSimFullBackupAnswersNoFalseMiss(t *testing.T) {
	withBackups(t, smallBackup, func(h *hang, _ int) {
		keys, value := h.heldBy(1, 2, 200), strings.Repeat("v", 10<<10)
		for _, key := range keys {
			h.set(key, value)
		}
		if h.nodes[2].Stats().Store.Owned.Evictions == 0 {
			h.T.Fatal("the backup has evicted nothing")
		}
		for _, key := range keys {
			if _, err := h.caches[2].Get(context.Background(), key); err != nil {
				h.T.Fatalf("the backup reads %v", err)
			}
		}
	})
}
