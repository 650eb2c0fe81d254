//go:build long

package gossip

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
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
// Gossip goes to random members, so in a rare start a node misses some news. Only the next state exchange must bring that.
func TestManyStartAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 30
		net := newNetwork(t)
		var all []*peer
		for i := range n {
			all = append(all, start(t, Config{
				ID: fmt.Sprint("n", i), Transport: net.host(i).open, Join: []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"},
			}))
		}
		time.Sleep(5 * time.Second)
		unknown := 0
		for _, p := range all {
			unknown += n - 1 - len(p.Members())
		}
		if unknown >= n-1 { // so many if one node's news reaches nobody
			t.Errorf("after 5 s the nodes lack %d members in all", unknown)
		}
		meet(t, all...)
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
}

// On a machine that is short of processors, all nodes get to their messages late, again and again. None is
// declared dead if that takes 300 ms at most. A node that is silent for longer than a suspicion lasts is
// declared dead, whatever keeps it from running.
func TestNoFalseAlarmUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hosts, all := simulate(t, 5)
		var busy sync.WaitGroup
		for i, h := range hosts {
			busy.Go(func() {
				r := rand.New(rand.NewPCG(1, uint64(i)))
				for range 400 {
					d := time.Duration(1+r.IntN(300)) * time.Millisecond
					h.stall(d)
					time.Sleep(d)
				}
			})
		}
		busy.Wait()
		for _, p := range all {
			for _, e := range p.all() {
				if e.Kind == Failed {
					t.Errorf("%s was told that %s failed", p.cfg.ID, e.Member.ID)
				}
			}
		}
		hosts[4].stall(time.Minute)
		until(t, "the starved node has failed", func() bool { return strings.HasPrefix(all[0].of("n4"), "joined failed") })
	})
}
