package gossip

import (
	"testing"
	"testing/synctest"
	"time"
)

// A node wakes up as a suspect, and all packets with its first objection are lost.
func TestLostObjectionIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hosts, all := simulate(t, 4)
		for range 10 { // not every stall causes a suspicion
			time.Sleep(5 * time.Second)
			hosts[0].stall(time.Second)
			time.Sleep(time.Second)
			hosts[0].mute(250 * time.Millisecond)
		}
		time.Sleep(5 * time.Second) // the last suspicion runs out
		for _, p := range all[1:] {
			if got := p.of("n0"); got != "joined" {
				t.Errorf("%s was told %q", p.cfg.ID, got)
			}
		}
	})
}
