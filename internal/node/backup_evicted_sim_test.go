//go:build long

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
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/hang"
	"github.com/peercache/peercache/tests/tools/harness"
)

// evictedAtOwner returns a key that its backup, node 2, serves, and that its owner, node 1, has lost.
func evictedAtOwner(h *hang.Shop, key string) string {
	h.Set(key, "old")
	owner := node.Of(h.Nodes[1]).Inside()
	owner.Store.Drop(owner.Caches.Get("sessions").Ref(key), cache.OwnedOnly)
	if got := h.From(2, key); got != "old from backup" {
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
	harness.Simulate(t, 1, simnet.LAN(), missHoldsAtTheBackup)
}

func missHoldsAtTheBackup(s *harness.Simulation) {
	h := hang.New(s)
	keys := h.HeldBy(1, 2, len(callsOnAMiss)*len(h.Caches))
	for name, call := range callsOnAMiss {
		for i, c := range h.Caches {
			key := evictedAtOwner(h, keys[0])
			keys = keys[1:]
			if err := call(c, key); !errors.Is(err, cluster.ErrNotFound) {
				h.Errorf("%s on node %d returns %v", name, i, err)
			}
			h.Expect(h.Caches, key, "")
		}
	}
}

// Only a slot that has forgotten something needs its backup for a miss.
func TestSimMissWhileTheBackupHangs(t *testing.T) {
	for name, call := range callsOnAMiss {
		t.Run(name, func(t *testing.T) {
			hang.Simulate(t, nil, func(h *hang.Shop) {
				c := harness.Open(t, h.Nodes[0].Node, "sessions", cluster.Options[string]{}) // not patient
				keys := h.HeldBy(1, 2, 2)
				h.Nodes[2].Freeze()
				if err := call(c, keys[0]); !errors.Is(err, cluster.ErrNotFound) {
					h.Errorf("an ordinary miss returns %v", err)
				}
				h.Nodes[2].Thaw()
				evictedAtOwner(h, keys[1])
				h.Nodes[2].Freeze()
				defer h.Nodes[2].Thaw()
				if err := call(c, keys[1]); !errors.Is(err, cluster.ErrUnavailable) || errors.Is(err, cluster.ErrNotFound) {
					h.Errorf("a miss of what the backup has returns %v", err)
				}
			})
		})
	}
}

// The tombstone of an earlier Delete stays at the owner when the next value is evicted.
func TestSimEvictedValueOverATombstone(t *testing.T) {
	hang.Simulate(t, nil, func(h *hang.Shop) {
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
		keys := h.HeldBy(1, 2, len(calls))
		if err := h.Caches[0].Delete(ctx, keys...); err != nil {
			h.Errorf("the Delete returns %v", err)
		}
		time.Sleep(61 * time.Second) // KeepDeleted ends
		for name, call := range calls {
			key := keys[0]
			keys = keys[1:]
			if err := call(h.Caches[2], evictedAtOwner(h, key)); !errors.Is(err, cluster.ErrNotFound) {
				h.Errorf("%s returns %v", name, err)
			}
			h.Expect(h.Caches, key, "")
		}
	})
}
