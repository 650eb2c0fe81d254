//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/tests/tools/hang"
)

// These tests are about messages between an owner and its backups that are late or lost.

// reconnect ends the connections between nodes 1 and 2, and makes their link fast again.
func reconnect(h *hang.Shop) {
	h.Net.ResetStreams(h.Nodes[1].Host.Name(), h.Nodes[2].Host.Name())
	h.Delay(1, 2, time.Millisecond)
	h.Delay(2, 1, time.Millisecond)
}

// loseValidate sets a key of node 1, and its backup, node 2, gets no Validate.
func loseValidate(h *hang.Shop, key, value string) {
	h.Delay(1, 2, 100*time.Millisecond)
	h.Set(key, value)
	time.Sleep(time.Millisecond)
	reconnect(h)
}

// loseSet begins a Set at node 2 that never reaches its owner, node 1.
func loseSet(h *hang.Shop, key, value string) {
	h.Delay(2, 1, 20*time.Millisecond)
	time.AfterFunc(5*time.Millisecond, func() { reconnect(h) })
	ctx, cancel := context.WithTimeout(context.Background(), 6*time.Millisecond) // so that it is not sent again
	defer cancel()
	if err := h.Caches[2].Set(ctx, key, value); !errors.Is(err, cluster.ErrUnavailable) {
		h.T.Fatalf("the Set returns %v", err)
	}
}

func expectSource(h *hang.Shop, node int, key, want string) {
	h.T.Helper()
	if got := h.From(node, key); !strings.HasPrefix(got, want) {
		h.Errorf("node %d reads %s, want %s", node, got, want)
	}
}

func TestSimBackupLosesTheValidate(t *testing.T) {
	hang.WithBackups(t, nil, func(h *hang.Shop, _ int) {
		key := h.HeldBy(1, 2, 1)[0]
		loseValidate(h, key, "v")
		expectSource(h, 2, key, "v from peer")
		time.Sleep(2 * time.Second)
		expectSource(h, 2, key, "v from backup")
	})
}

func TestSimBackupLosesItsOwnWrite(t *testing.T) {
	hang.WithBackups(t, nil, func(h *hang.Shop, _ int) {
		key := h.HeldBy(1, 2, 1)[0]
		h.Set(key, "old")
		time.Sleep(10 * time.Millisecond)
		loseSet(h, key, "lost")
		expectSource(h, 2, key, "old from backup")
	})
}

// A sync would cost a full backup its copy of the slot, because what it fetches does not fit.
func TestSimFullBackupLosesTheValidate(t *testing.T) {
	hang.Simulate(t, hang.SmallBackup, func(h *hang.Shop) {
		fill, value := h.HeldBy(1, 2, 200), strings.Repeat("v", 10<<10)
		hasher := ring.NewHasher("sessions")
		var newest []string
		for i := 0; len(newest) < 10; i++ {
			if key := fmt.Sprint("same", i); ring.SlotOf(hasher.Hash(key)) == ring.SlotOf(hasher.Hash(fill[0])) {
				newest = append(newest, key)
			}
		}
		for _, key := range append(fill, newest...) {
			h.Set(key, value)
		}
		loseValidate(h, newest[0], value)
		time.Sleep(3 * time.Second)
		for _, key := range newest {
			if h.Nodes[2].Where("sessions", key).Held == nil {
				h.Errorf("the backup has lost %s", key)
			}
		}
	})
}

// The old expiry passes while the Touch is on its way to a backup.
func TestSimTouchedKeyIsNeverMissing(t *testing.T) {
	hang.WithBackups(t, nil, func(h *hang.Shop, _ int) {
		key := h.HeldBy(1, 2, 1)[0]
		h.Set(key, "v", cluster.TTL(time.Second))
		time.Sleep(900 * time.Millisecond)
		h.Delay(1, 2, 300*time.Millisecond)
		h.Must("a Touch", func(ctx context.Context) error { return h.Caches[1].Touch(ctx, key, time.Hour) })
		time.Sleep(150 * time.Millisecond)
		for i := range h.Caches {
			h.Calls.Go(func() { h.Expect(h.Caches[i:i+1], key, "v") })
		}
		h.Calls.Wait()
	})
}
