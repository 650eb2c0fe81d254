//go:build long

package peers

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/simnet"
)

func TestPeerIsMostlyConnectedBetweenResets(t *testing.T) {
	const resets, period = 50, 600 * time.Millisecond
	withPair(t, nil, func(t *testing.T, network *simnet.Network, low, _ *side) {
		meet(low)
		connected := 0
		for range resets {
			network.ResetStreams("n1", "n2")
			time.Sleep(period / 2)
			if low.peer().Connected() {
				connected++
			}
			time.Sleep(period / 2)
		}
		if connected <= resets/2 {
			t.Errorf("the peer was back in time after only %d of %d resets", connected, resets)
		}
	})
}

func TestConnectionsThatEndAtOnceCauseFewDials(t *testing.T) {
	var dials atomic.Int64
	closeAtOnce := func(low, _ *side) {
		low.cfg.Connected = func(p *Peer) {
			dials.Add(1)
			p.Conn().Close()
		}
	}
	withPair(t, closeAtOnce, func(t *testing.T, _ *simnet.Network, low, _ *side) {
		meet(low)
		time.Sleep(time.Minute)
		if n := dials.Load(); n < 60 || n > 4*60 {
			t.Errorf("%d dials in a minute, want one to four a second", n)
		}
	})
}
