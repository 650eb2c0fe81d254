//go:build long

package failures

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/hang"
)

// These tests are about clusters in which every backup answers reads.

func TestSimNoReadCrossesTheNetwork(t *testing.T) {
	hang.WithBackups(t, nil, func(h *hang.Shop, backups int) {
		ctx, keys := context.Background(), h.HeldBy(1, 2, 2)
		key, unwritten, holders := keys[0], keys[1], h.Caches[2-backups:]
		for writer, c := range h.Caches {
			value := fmt.Sprint("from ", writer)
			if err := c.Set(ctx, key, value); err != nil {
				h.T.Fatal(err)
			}
			h.Expect(holders, key, value)
			if err := c.Delete(ctx, key); err != nil {
				h.T.Fatal(err)
			}
			h.Expect(holders, key, "")
		}
		h.Expect(holders, unwritten, "")
		if values, err := h.Caches[2].GetMany(ctx, keys); len(values) > 0 || err != nil {
			h.Errorf("GetMany returns %v, %v", values, err)
		}
		for _, n := range h.Nodes {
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
	hang.WithBackups(t, nil, func(h *hang.Shop, _ int) {
		key := h.HeldBy(1, 2, 1)[0]
		h.Set(key, "old")
		h.Delay(2, 1, 300*time.Millisecond)
		h.Store(h.Caches[1], key, "new")
		time.Sleep(10 * time.Millisecond)
		h.ExpectSoon(h.Caches[:2], key, "old")
		h.Calls.Wait()
		h.Expect(h.Caches, key, "new") // until the validate arrives, the late backup asks the owner
		h.ExpectSoon(h.Caches, key, "new")
	})
}

func TestSimNoReadFailsWhileABackupHangs(t *testing.T) {
	hang.WithBackups(t, func(c *cluster.Config) { c.RequestTimeout = 6 * time.Second }, func(h *hang.Shop, _ int) {
		key := h.HeldBy(1, 0, 1)[0]
		h.Set(key, "old")
		h.Nodes[0].Freeze()
		defer h.Resume()
		h.Store(h.Caches[2], key, "new")
		for range 19 { // the write waits for the backup's lease, which has 2 s left at least
			time.Sleep(100 * time.Millisecond)
			h.ExpectSoon(h.Caches[1:], key, "old")
		}
		h.Calls.Wait()
		h.ExpectSoon(h.Caches[1:], key, "new")
	})
}

func TestSimMissesWhileTheOwnerHangs(t *testing.T) {
	hang.WithBackups(t, nil, func(h *hang.Shop, _ int) {
		ctx, keys := context.Background(), h.HeldBy(0, 1, 3)
		h.Set(keys[0], "kept")
		h.Set(keys[1], "deleted")
		if err := h.Caches[1].Delete(ctx, keys[1]); err != nil {
			h.T.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
		h.Nodes[0].Freeze()
		defer h.Resume()
		for range 40 {
			h.ExpectSoon(h.Caches[1:], keys[0], "kept")
			h.ExpectSoon(h.Caches[1:], keys[1], "")
			h.ExpectSoon(h.Caches[1:], keys[2], "")
			if values, err := h.Caches[2].GetMany(ctx, keys); len(values) != 1 || err != nil {
				h.Errorf("GetMany returns %v, %v", values, err)
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
}

// A backup's own Delete is visible, and the Validate is on its way.
func TestSimListingOmitsWhatABackupHasDeleted(t *testing.T) {
	hang.WithBackups(t, nil, func(h *hang.Shop, _ int) {
		key := h.HeldBy(1, 2, 1)[0]
		h.Set(key, "v")
		time.Sleep(10 * time.Millisecond)
		h.Delay(1, 2, 300*time.Millisecond)
		h.Must("a Delete", func(ctx context.Context) error { return h.Caches[2].Delete(ctx, key) })
		time.Sleep(310 * time.Millisecond) // the Replicate has arrived, and was answered
		h.Expect(h.Caches[:2], key, "")
		for listed, err := range h.Caches[0].Keys(context.Background()) {
			h.Errorf("Keys yields %q, %v", listed, err)
		}
		h.Calls.Wait()
	})
}

// Only the backup is short of memory.
func TestSimFullBackupAnswersNoFalseMiss(t *testing.T) {
	hang.WithBackups(t, hang.SmallBackup, func(h *hang.Shop, _ int) {
		keys, value := h.HeldBy(1, 2, 200), strings.Repeat("v", 10<<10)
		for _, key := range keys {
			h.Set(key, value)
		}
		if h.Nodes[2].Stats().Store.Owned.Evictions == 0 {
			h.T.Fatal("the backup has evicted nothing")
		}
		for _, key := range keys {
			if _, err := h.Caches[2].Get(context.Background(), key); err != nil {
				h.T.Fatalf("the backup reads %v", err)
			}
		}
	})
}
