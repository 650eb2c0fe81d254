package peers

import (
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/protocol"
)

// packFor is how long a pack waits for further messages, because the slots make theirs a few at a time. It holds
// up nothing else: any other entry ends the pack, and both leave in their order.
const packFor = time.Millisecond

// packs reports whether a message goes into a pack.
func (p *Peer) packs(m *protocol.Message) bool {
	return codec.Packable(m) && p.peers.bothKnow(p.Conn()).HasPacks()
}

// addToPack queues a message in the pack. The caller holds mu.
func (q *queue) addToPack(m *protocol.Message, caches codec.Caches) {
	if q.pack.Len() == 0 {
		q.packDue.Reset(packFor)
	}
	q.pack.Add(m, caches)
	if q.pack.Full() {
		q.endPack()
	}
}

// endPack moves the pack to the end of out. The caller holds mu.
func (q *queue) endPack() {
	if q.pack.Len() > 0 {
		q.packDue.Stop()
		q.out = q.pack.Finish(q.out)
	}
}
