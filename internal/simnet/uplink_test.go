//go:build long

package simnet

import (
	"strings"
	"testing"
	"time"
)

func TestStreamsTakeTurnsOnAnUplink(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		const queue = 50 * time.Millisecond
		long, longEnd := connect(t, a, b)
		short, shortEnd := connect(t, a, b)
		n.SetUplink("a", Uplink{Bandwidth: DefaultBuffer, Queue: queue})
		begin, text := time.Now(), strings.Repeat("x", DefaultBuffer)
		write(t, long, text)
		write(t, short, "ping")
		read(t, shortEnd, "ping")
		if took := time.Since(begin) - lat; took < queue || took > 2*queue {
			t.Errorf("the short stream has waited for %v behind a queue of %v", took, queue)
		}
		read(t, longEnd, text)
		if took := time.Since(begin) - lat; took.Round(time.Millisecond) != time.Second {
			t.Errorf("the bytes of one second took %v", took)
		}
	})
}

func TestStreamOnAnUplinkOutlivesCut(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := connect(t, a, b)
		n.SetUplink("a", Uplink{Bandwidth: 100_000, Queue: lat})
		text := strings.Repeat("0123456789", 10_000)
		write(t, x, text)
		time.Sleep(time.Second / 2)
		n.Cut("a", "b", BlackHole)
		time.AfterFunc(time.Second, n.Heal)
		read(t, y, text)
	})
}
