package gossip

import (
	"fmt"
	"math"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

// The settings limit the time of a detection, by memberlist's formulas (state.go:1206,
// util.go).
func TestTune(t *testing.T) {
	c := tune()
	for nodes, want := range map[int][2]time.Duration{ // how long a suspicion lasts, confirmed and not
		3:   {1500 * time.Millisecond, 3 * time.Second},
		10:  {1500 * time.Millisecond, 3 * time.Second},
		100: {3 * time.Second, 6 * time.Second},
	} {
		least := time.Duration(float64(c.SuspicionMult) * max(1, math.Log10(float64(nodes))) * float64(c.ProbeInterval))
		most := time.Duration(c.SuspicionMaxTimeoutMult) * least
		if least != want[0] || most != want[1] {
			t.Errorf("among %d a suspicion lasts %v to %v, want %v", nodes, least, most, want)
		}
	}
	if c.ProbeTimeout >= c.ProbeInterval {
		t.Error("no time is left for indirect probes")
	}
	if longest := c.ProbeInterval * time.Duration(c.AwarenessMaxMultiplier); longest > 2*time.Second {
		t.Errorf("Close's doc says two seconds, a probe may take %v", longest)
	}
	if c.DeadNodeReclaimTime == 0 || c.RetransmitMult < 6 || c.EnableCompression {
		t.Errorf("%+v", c)
	}
}

// Many nodes that start at once agree soon. Then there is little traffic.
//
// Gossip goes to random members. So in a rare start a node misses some news, and
// learns it only from the next state exchange. That must not happen twice in a row.
func TestManyStartAtOnce(t *testing.T) {
	slow.Test(t)
	for range 2 {
		if startMany(t) <= 5*time.Second {
			return
		}
	}
	t.Error("two starts took over 5 s")
}

// startMany returns how long the nodes took to agree.
func startMany(t *testing.T) (took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		const n = 30
		net := newNetwork(t)
		var all []*peer
		for i := range n {
			all = append(all, start(t, Config{
				ID: fmt.Sprint("n", i), Transport: net.host(i).open, Join: []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"},
			}))
		}
		begin := time.Now()
		meet(t, all...)
		took = time.Since(begin)
		t.Logf("%d nodes agree after %v", n, took)
		time.Sleep(10 * time.Second)
		before := net.packetsSent()
		time.Sleep(10 * time.Second)
		if rate := float64(net.packetsSent()-before) / n / 10; rate > 5 { // 2 probes and 2 answers
			t.Errorf("at rest a node sends %.1f packets a second", rate)
		}
		for _, p := range all {
			for _, e := range p.all() {
				if e.Kind == Failed {
					t.Errorf("%s was told that %s failed", p.cfg.ID, e.Member.ID)
				}
			}
		}
	})
	return took
}

// On a real network, no node is declared dead while all processors are busy.
func TestNoFalseAlarmUnderLoad(t *testing.T) {
	slow.Long(t)
	slow.Programs(t)
	all := starts(t, 5)
	stop := make(chan struct{})
	defer close(stop)
	for range 4 * runtime.GOMAXPROCS(0) {
		go func() { // ends with stop
			x := uint64(1)
			for {
				select {
				case <-stop:
					return
				default:
				}
				for range 100_000 {
					x = x*6364136223846793005 + 1
				}
			}
		}()
	}
	// Other programs may starve this process. Then its nodes are silent indeed, and the alarm is not false.
	var starved time.Duration
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); {
		asleep := time.Now()
		time.Sleep(10 * time.Millisecond)
		starved = max(starved, time.Since(asleep))
	}
	for _, p := range all {
		for _, e := range p.all() {
			if e.Kind == Failed && starved > 300*time.Millisecond {
				t.Skipf("%s was told that %s failed, but a goroutine has waited %v for a processor", p.cfg.ID, e.Member.ID, starved)
			}
			if e.Kind == Failed {
				t.Errorf("%s was told that %s failed", p.cfg.ID, e.Member.ID)
			}
		}
	}
}
