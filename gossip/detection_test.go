//go:build long

package gossip

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

// The others notice a death two seconds after the first probe, or later if nobody confirms the suspicion.
// The port of a dead process refuses connections, and a dead host does not answer at all.
func TestDetection(t *testing.T) {
	runs := 1
	if slow.IsLong() {
		runs = 5
	}
	for _, silent := range []bool{false, true} {
		for _, n := range []int{2, 3, 10} {
			t.Run(fmt.Sprintf("nodes=%d/silent=%v", n, silent), func(t *testing.T) {
				for range runs {
					synctest.Test(t, func(t *testing.T) { testDetection(t, n, silent) })
				}
			})
		}
	}
}

// testDetection stops the last of n nodes. Members probe in a random order, so each phase has the bound of the worst order.
func testDetection(t *testing.T, n int, silent bool) {
	const (
		probe       = 500 * time.Millisecond
		confirmed   = 1500 * time.Millisecond // how long a suspicion lasts
		unconfirmed = 3 * time.Second
		hop         = roundEvery + 10*time.Millisecond // with the latency, and the steps of until
	)
	net, hosts, all := simulate(t, n)
	victim, others := all[n-1], all[:n-1]
	time.Sleep(20*time.Second + probe/2) // gossip is over and no probe runs, so the next packet is a probe
	packets := hosts[n-1].packetsAddressed()
	if silent {
		net.setCut(func(from, _ string) bool { return from == hosts[n-1].addr.String() })
	} else {
		go victim.Close() // ends on its own
	}
	phase := func(what string, least, most time.Duration, over func() bool) {
		t.Helper()
		begin := time.Now()
		until(t, what, over)
		if took := time.Since(begin); took < least || took > most {
			t.Errorf("%s after %v, want %v to %v", what, took, least, most)
		}
	}

	// The victim may be the first in one pass over the members, and the last in the next.
	twoPasses := 2 * time.Duration(n-1) * probe
	phase("the victim is probed", 0, twoPasses, func() bool { return hosts[n-1].packetsAddressed() > packets })

	// A lone survivor needs no confirmation. A second one probes in time to confirm, and gets all gossip.
	// Among more, a member may miss the news of the death, and then its own suspicion runs out.
	suspicion, spread := confirmed, hop
	if n > 3 {
		suspicion, spread = unconfirmed, unconfirmed
	}
	noticed := func(p *peer) bool { return p.of(victim.cfg.ID) != "joined" }
	phase("one has noticed", probe+confirmed-hop, probe+suspicion+hop, func() bool { return slices.ContainsFunc(others, noticed) })
	phase("all have noticed", 0, spread, func() bool {
		return !slices.ContainsFunc(others, func(p *peer) bool { return !noticed(p) })
	})
	for _, p := range others {
		if got := p.of(victim.cfg.ID); got != "joined failed" || len(p.Members()) != n-2 {
			t.Errorf("%s was told %q, and has %q", p.cfg.ID, got, p.ids())
		}
	}
}
