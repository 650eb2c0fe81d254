package node_test

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// evictedAtOwner returns a key that its backup, node 2, serves, and that its owner, node 1, has lost.
func (h *hang) evictedAtOwner(key string) string {
	h.set(key, "old")
	owner := node.Of(h.nodes[1]).Inside()
	owner.Store.Drop(owner.Caches.Get("sessions").Ref(key), cache.OwnedOnly)
	if got := h.from(2, key); got != "old from backup" {
		h.Errorf("the backup reads %s", got)
	}
	return key
}

// callsOnAMiss write nothing if the key has no value, and return ErrNotFound then.
var callsOnAMiss = map[string]func(c *cluster.Cache[string], key string) error{
	"a Touch": func(c *cluster.Cache[string], key string) error { return c.Touch(context.Background(), key, time.Hour) },
	"an Edit that fails": func(c *cluster.Cache[string], key string) error {
		return c.Edit(context.Background(), key, func(*cluster.Entry[string]) (bool, error) { return false, cluster.ErrNotFound })
	},
	"an Edit that deletes what it finds": func(c *cluster.Cache[string], key string) error {
		found := false
		err := c.Edit(context.Background(), key, func(e *cluster.Entry[string]) (bool, error) {
			found, e.Found = e.Found, false
			return found, nil
		})
		if err == nil && !found {
			return cluster.ErrNotFound
		}
		return err
	},
}

func TestSimMissOfTheOwnerHoldsAtTheBackup(t *testing.T) {
	harness.Simulate(t, 1, sim.LAN(), missHoldsAtTheBackup)
}

func missHoldsAtTheBackup(s *harness.Simulation) {
	h := newHang(s)
	keys := h.heldBy(1, 2, len(callsOnAMiss)*len(h.caches))
	for name, call := range callsOnAMiss {
		for i, c := range h.caches {
			key := h.evictedAtOwner(keys[0])
			keys = keys[1:]
			if err := call(c, key); !errors.Is(err, cluster.ErrNotFound) {
				h.Errorf("%s on node %d returns %v", name, i, err)
			}
			h.expect(h.caches, key, "")
		}
	}
}

// Only a slot that has forgotten something needs its backup for a miss.
func TestSimMissWhileTheBackupHangs(t *testing.T) {
	for name, call := range callsOnAMiss {
		t.Run(name, func(t *testing.T) {
			simulateHang(t, nil, func(h *hang) {
				c := harness.Open(t, h.nodes[0].Node, "sessions", cluster.Options[string]{}) // no WriteTimeout
				keys := h.heldBy(1, 2, 2)
				h.nodes[2].Freeze()
				if err := call(c, keys[0]); !errors.Is(err, cluster.ErrNotFound) {
					h.Errorf("an ordinary miss returns %v", err)
				}
				h.nodes[2].Thaw()
				h.evictedAtOwner(keys[1])
				h.nodes[2].Freeze()
				defer h.nodes[2].Thaw()
				if err := call(c, keys[1]); !errors.Is(err, cluster.ErrUnavailable) || errors.Is(err, cluster.ErrNotFound) {
					h.Errorf("a miss of what the backup has returns %v", err)
				}
			})
		})
	}
}

// The tombstone of an earlier Delete stays at the owner when the next value is evicted.
func TestSimEvictedValueOverATombstone(t *testing.T) {
	simulateHang(t, nil, func(h *hang) {
		ctx := context.Background()
		calls := maps.Clone(callsOnAMiss)
		calls["an Update"] = func(c *cluster.Cache[string], key string) error {
			runs := 0
			_, err := c.Update(ctx, key, func(string, bool) (string, error) {
				if runs++; runs > 10 {
					return "", errors.New("it does not end")
				}
				return "new", nil
			})
			return cmp.Or(err, c.Delete(ctx, key), cluster.ErrNotFound)
		}
		keys := h.heldBy(1, 2, len(calls))
		if err := h.caches[0].Delete(ctx, keys...); err != nil {
			h.Errorf("the Delete returns %v", err)
		}
		time.Sleep(61 * time.Second) // KeepDeleted ends
		for name, call := range calls {
			key := keys[0]
			keys = keys[1:]
			if err := call(h.caches[2], h.evictedAtOwner(key)); !errors.Is(err, cluster.ErrNotFound) {
				h.Errorf("%s returns %v", name, err)
			}
			h.expect(h.caches, key, "")
		}
	})
}
