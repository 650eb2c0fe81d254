package pubsub

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/wire"
)

const (
	// patience is how long a publisher waits for a node. A link with an older frame is late: nobody waits for it.
	patience = 500 * time.Millisecond
	// window is how many bytes may be on their way. It leaves the connection's queue to the cache.
	window = 1 << 20
	// overhead is about what a frame or a message takes beside its strings.
	overhead = 64
)

// link is the stream of frames between this bus and another.
type link struct {
	peer   *peer
	conn   *wire.Conn
	number uint64
	over   chan struct{} // closed when the link has ended

	queue    fifo[entry] // from the oldest frame without an acknowledgement
	firstSeq uint64      // of that frame
	sent     int         // how many of queue are on their way
	inFlight int         // their bytes
	backlog  int         // bytes of all

	applied uint64                   // the version of this node's interest that the peer has; 0 until it is synced
	doubts  map[*Subscription]uint64 // have stopped waiting for that version

	older bool      // the peer lacks codec.HasWideMessages
	told  olderCopy // of such a peer
	parts []string  // of a long body that is arriving

	wants  wants         // the peer's subscribers
	heard  bool          // wants is complete
	offset time.Duration // this node's clock less the peer's, see sentAt
	parted bool          // it has ended with a goodbye
}

// entry is a frame that waits to be sent or acknowledged.
type entry struct {
	typ        byte
	sharded    bool
	acked      bool
	at         time.Duration
	name, body string
	version    uint64 // the acknowledgement raises link.applied to it
	call       *call  // waits for the acknowledgement; may be nil
	// A message is the call's index-th. It was counted as so many receivers, by link.wants.
	index, guess int
}

func (e *entry) size() int { return overhead + len(e.name) + len(e.body) }

// call is a caller that waits for acknowledgements.
type call struct {
	left      int // one for each, and one until all frames are queued
	done      chan struct{}
	receivers []int  // by message
	result    string // of the last acknowledgement
}

func newCall(messages int) *call {
	return &call{left: 1, done: make(chan struct{}), receivers: make([]int, messages)}
}

func (c *call) finish() {
	if c.left--; c.left == 0 {
		close(c.done)
	}
}

func (l *link) late(now time.Duration) bool {
	return l.queue.len > 0 && now-l.queue.at(0).at >= patience
}

// maxBacklog is how many bytes may wait for a late link before it is ended. Until a link is late, each
// message has a caller that waits for it.
func (b *Bus) maxBacklog() int { return 2 * b.maxBuffer() }

// enqueue sends a frame after all earlier ones. It never ends the link, so callers may range over b.links.
func (b *Bus) enqueue(l *link, e entry) {
	if l.late(e.at) && l.backlog > b.maxBacklog() {
		b.cut(l, "is too far behind")
	}
	if l.peer.cut != "" {
		return
	}
	if e.call != nil {
		e.call.left++
	}
	b.shared = b.shared || l.sent > 0
	l.queue.push(e)
	l.backlog += e.size()
	b.pump(l)
}

// pump sends what the window has room for.
func (b *Bus) pump(l *link) {
	for ; l.sent < l.queue.len && l.inFlight < window; l.sent++ {
		e := l.queue.at(l.sent)
		l.inFlight += e.size()
		b.send(l, &frame{typ: e.typ, sharded: e.sharded, seq: l.firstSeq + uint64(l.sent), clock: e.at, name: e.name, body: e.body})
	}
}

// acknowledge tells the peer that its frame was handled.
func (b *Bus) acknowledge(l *link, seq uint64, result string) {
	b.send(l, &frame{typ: typeAck, seq: seq, clock: b.now(), body: result})
}

func (b *Bus) send(l *link, f *frame) {
	if f.link = l.number; l.peer.link == l && l.peer.cut == "" && b.write(l.conn, f) != nil {
		b.cut(l, "cannot be sent to")
	}
}

// write puts a frame into the connection's queue. It leaves at unlock.
func (b *Bus) write(c *wire.Conn, f *frame) error {
	if !slices.Contains(b.held, c) {
		c.Hold()
		b.held = append(b.held, c)
	}
	b.scratch = f.append(b.scratch[:0])
	return c.Send(b.host.Kind, b.scratch)
}

// cut stops all sending on a link, so that no frame follows a lost one. The next review ends the link.
func (b *Bus) cut(l *link, why string) {
	if l.peer.cut == "" {
		l.peer.cut = why
		signal(b.changed)
	}
}

// onAck takes an acknowledgement. It returns false if that is malformed.
func (b *Bus) onAck(l *link, f *frame) bool {
	i := f.seq - l.firstSeq
	if i >= uint64(l.sent) || l.queue.at(int(i)).acked {
		return false
	}
	e := *l.queue.at(int(i))
	*l.queue.at(int(i)) = entry{acked: true}
	l.offset = max(l.offset, e.at-f.clock)
	l.inFlight, l.backlog = l.inFlight-e.size(), l.backlog-e.size()
	for l.queue.len > 0 && l.queue.at(0).acked {
		l.queue.pop()
		l.firstSeq, l.sent = l.firstSeq+1, l.sent-1
	}
	if c := e.call; c != nil {
		if c.result = f.body; e.typ == typeMessage {
			d := decoder{rest: f.body}
			c.receivers[e.index] += d.count() - e.guess
		}
		c.finish()
	}
	switch {
	case e.typ == typeBye:
		b.part(l)
	case e.typ == typeSynced && f.body != "":
		b.gapForAll(l.peer, "has published while it had no link to this node")
	}
	if e.version > 0 {
		b.onApplied(l, e.version)
	}
	b.pump(l)
	return true
}

// sentAt returns when a frame was queued at the peer, by this node's clock. No frame arrives before it was sent, which
// limits the offset from above. No acknowledgement is sent before its frame, which limits it from below (onAck).
func (l *link) sentAt(f *frame, now time.Duration) time.Duration {
	l.offset = min(l.offset, now-f.clock)
	return f.clock + l.offset
}
