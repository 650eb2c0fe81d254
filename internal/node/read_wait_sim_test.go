package node_test

import (
	"context"
	"runtime"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/registry"
)

func TestSimWaitingReadsLeaveRoomForWrites(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the limits count processors
	simulateHang(t, nil, func(h *hang) {
		ctx, c := context.Background(), h.caches[1]
		node.Of(c).LetReadsWait()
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
