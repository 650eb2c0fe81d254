package gossip

import (
	"slices"
	"time"
)

// memberlist sends its news in rounds, and wakes the process for each round even if there is no news. A longer
// interval would delay objections and goodbyes. So this file slows memberlist's ticker only while nothing happens.
//
// memberlist does not say when it has news, so each of these is a sign: a packet with news in either direction,
// a callback about a member, a line of its log, and a broadcast. News that gave no sign travels with the
// next probe, which is such a packet.

const (
	// roundEvery is half of memberlist's default, so that news and objections arrive sooner.
	roundEvery = 100 * time.Millisecond
	// calmAfter is how long the rounds go on without a sign of news, at least.
	calmAfter = 2 * roundEvery
	// calmRoundEvery is the interval from then on.
	calmRoundEvery = 5 * time.Second
)

// paceRounds ends with the node.
func (g *Gossip) paceRounds(logged <-chan struct{}) {
	for {
		select {
		case <-g.transport.news:
		case <-logged:
		case <-g.ctx.Done():
			return
		}
		g.setRounds(roundEvery / 2) // so long news waits on average for a ticker that runs all the time
		g.sleep(roundEvery * 6 / 10)
		g.setRounds(roundEvery)
		for g.sleep(calmAfter) && len(g.transport.news) > 0 {
			<-g.transport.news
		}
		g.setRounds(calmRoundEvery)
	}
}

func (g *Gossip) setRounds(every time.Duration) {
	if ticker := g.rounds.Load(); ticker != nil {
		ticker.Reset(every)
	}
}

// sleep returns false if the node ends first.
func (g *Gossip) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-g.ctx.Done():
		return false
	}
}

// noteNews takes a packet that arrives or leaves. A probe or its answer has one part, unless news travels with it.
func (t *transport) noteNews(packet []byte) {
	const onePartHead = 4 // of a compound message
	if len(packet) > crcHead && packet[0] == msgCRC {
		packet = packet[crcHead:]
	}
	if len(packet) > onePartHead && packet[0] == msgCompound && packet[1] == 1 {
		packet = packet[onePartHead:]
	}
	if len(packet) > 0 && !slices.Contains([]byte{msgPing, msgIndirectPing, msgAck, msgNack}, packet[0]) {
		signal(t.news)
	}
}
