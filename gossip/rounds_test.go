package gossip

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// A calm node has few rounds, and goes on probing without them.
func TestRoundsAreFewWithoutNews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, _, all := simulate(t, 2)
		time.Sleep(5 * time.Second)
		watched := time.NewTicker(roundEvery)
		defer watched.Stop()
		all[0].rounds.Swap(watched).Stop()
		signal(all[0].transport.news) // as for any new ticker
		all[1].rounds.Swap(nil).Stop()
		const seconds = 60
		rounds, before := 0, net.packetsSent()
		for end := time.Now().Add(seconds * time.Second); time.Now().Before(end); rounds++ {
			<-watched.C
		}
		if rounds > 2*seconds { // not 10 a second, but an exchange of state every 5 s brings up to 8
			t.Errorf("%d rounds in %d s", rounds, seconds)
		}
		if sent := net.packetsSent() - before; sent < seconds {
			t.Errorf("%d packets in %d s: the ticker is that of the probes", sent, seconds)
		}
	})
}

// News leaves a calm node within half a round, and the next node passes it on as soon.
func TestNewsEndsTheCalm(t *testing.T) {
	for name, tell := range map[string]func(*peer, []byte) error{"metadata": (*peer).SetMeta, "a broadcast": (*peer).Broadcast} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net, hosts, all := simulate(t, 3)
				first, last := hosts[0].addr.String(), hosts[2].addr.String()
				// If rounds are running, a hop waits for the next. The longest gap is the one after the first round of paceRounds.
				hop := roundEvery*11/10 + net.latency
				slow := 0
				for i := range 20 {
					time.Sleep(3*time.Second + 37*time.Millisecond)
					net.setCut(func(from, to string) bool { return from == first && to == last })
					news := fmt.Sprint("news ", i)
					if err := tell(all[0], []byte(news)); err != nil {
						t.Fatal(err)
					}
					time.Sleep(2 * hop)
					synctest.Wait()
					arrived := all[2].metaOf("n0") == news
					select {
					case msg := <-all[2].messages:
						arrived = string(msg) == news
					default:
					}
					if !arrived {
						slow++
					}
					net.setCut(nil)
				}
				if slow > 0 {
					t.Errorf("%d of 20 took over two rounds for two hops", slow)
				}
			})
		})
	}
}
