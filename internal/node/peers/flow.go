package peers

import (
	"time"

	"github.com/peercache/peercache/internal/wire"
)

// Any byte shows that a member lives. Only much data shows that it is busy with values, and so worth waiting for.
// In a burst of large values, a member may lack the processor time for any answer, and this node the time to read it.
// So while this node's calls or replies carry such values, every member counts as busy until it is overdue.

const (
	// flowLasts is how long a sign of flowing values counts.
	flowLasts = 250 * time.Millisecond
	// burstLasts is how long a large value counts as a burst. A saturated process may move none for over flowLasts.
	burstLasts = time.Second
	// A connection is congested beyond either of these. The rate of a new one is not known yet.
	congestedWait  = 150 * time.Millisecond
	congestedBytes = 4 << 20
)

// onFlow is wire.Config.Flowed.
func (s *Peers) onFlow(c *wire.Conn) {
	if p := s.Get(SenderOf(c.Peer())); p != nil {
		p.NoteFlow()
	}
}

// NoteFlow notes that the member has sent or read much data, or has said that much waits for this node.
func (p *Peer) NoteFlow() { p.flowsUntil.Store(int64(p.peers.cfg.Now() + flowLasts)) }

// noteBurst is wire.Config.MovesLong.
func (s *Peers) noteBurst() { s.burstUntil.Store(int64(s.cfg.Now() + burstLasts)) }

// FlowsFor returns how much longer the member counts as busy with values. It takes no lock.
func (p *Peer) FlowsFor() time.Duration {
	until := p.flowsUntil.Load()
	if !p.Overdue() {
		until = max(until, p.peers.burstUntil.Load())
	}
	return time.Duration(until) - p.peers.cfg.Now()
}

// IsCongested reports whether a value of that size would wait long, and make the later ones wait longer.
func (p *Peer) IsCongested(size int) bool {
	backlog, mostBytes := p.Backlog(size), congestedBytes
	if size < largeValue { // it shares the connection of small calls
		mostBytes = manyBytes
	}
	return backlog.Wait > congestedWait || backlog.Bytes > mostBytes
}
