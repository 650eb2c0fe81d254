//go:build long

package simnet

import (
	"testing"
	"time"
)

// A lost segment is sent again after 200 ms, and then after twice the time before. The seed
// is fixed, since with another one the stream may time out.
func TestResendBackoff(t *testing.T) {
	simulatedFrom(t, 1, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := connect(t, a, b)
		n.SetLink("a", "b", Link{Latency: lat, Loss: 0.7})
		seen := make(map[time.Duration]bool)
		most := time.Duration(0)
		for range 100 {
			begin := time.Now()
			write(t, x, "x")
			read(t, y, "x")
			took := time.Since(begin) - lat
			seen[took] = true
			most = max(most, took)
		}
		for wait, sum := firstResend, firstResend; sum <= 12600*time.Millisecond; {
			if !seen[sum] {
				t.Errorf("no segment arrived after %v; all times: %v", sum, seen)
			}
			wait *= 2
			sum += wait
		}
		if most < 6*time.Second {
			t.Errorf("the longest delay is %v, want at least 6s", most)
		}
	})
}
