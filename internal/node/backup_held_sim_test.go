package node_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// olderBackup makes node 2 one that shows a write at once, so that its owner holds reads back.
func olderBackup(c *cluster.Config) {
	if c.Name == "n3" {
		harness.Env(c).Speaks = wire.Version{Major: 5, Minor: 3}
	}
}

// writeSlowly begins a write of a key of node 1. Its backup, node 2, answers that late.
func (h *hang) writeSlowly(latency time.Duration) (key string) {
	key = h.heldBy(1, 2, 1)[0]
	h.set(key, "old")
	late := sim.LAN()
	late.Latency = latency
	h.Net.SetLink(h.nodes[2].Host.Name(), h.nodes[1].Host.Name(), late)
	h.store(h.caches[1], key, "new")
	time.Sleep(time.Millisecond)
	return key
}

// crowd reads a key on its owner, node 1, before and after the reads of node 0 have filled the slot's queue.
func (h *hang) crowd(key string, expected func(got string, err error) bool) {
	var failed atomic.Int64
	for _, step := range []struct{ node, reads int }{{1, 100}, {0, 1000}, {1, 100}} {
		for range step.reads {
			h.calls.Go(func() {
				got, err := h.caches[step.node].Get(context.Background(), key)
				if step.node == 1 && !expected(got, err) && failed.Add(1) == 1 {
					h.Errorf("a Get returns %q, %v", got, err)
				}
			})
		}
		time.Sleep(3 * time.Millisecond)
	}
	h.calls.Wait()
}

func TestSimManyReadsOfAKeyThatIsWritten(t *testing.T) {
	simulateHang(t, olderBackup, func(h *hang) {
		h.crowd(h.writeSlowly(15*time.Millisecond), func(got string, _ error) bool { return got == "new" })
	})
}

func TestSimHeldBackReadNamesItsCause(t *testing.T) {
	impatient := func(c *cluster.Config) {
		olderBackup(c)
		c.RequestTimeout = 200 * time.Millisecond
	}
	simulateHang(t, impatient, func(h *hang) {
		h.crowd(h.writeSlowly(400*time.Millisecond), func(_ string, err error) bool {
			return errors.Is(err, cluster.ErrUnavailable) && strings.Contains(err.Error(), "a write of the key waits for a backup")
		})
	})
}
