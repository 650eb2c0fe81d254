package peers

import (
	"time"

	"github.com/peercache/peercache/internal/wire"
)

// Any byte shows that a member lives. Only much data shows that it is busy with values, and so worth waiting for.

const (
	// flowLasts is how long a sign of flowing values counts.
	flowLasts = 250 * time.Millisecond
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

// FlowsFor returns how much longer the last NoteFlow counts. It takes no lock.
func (p *Peer) FlowsFor() time.Duration {
	return time.Duration(p.flowsUntil.Load()) - p.peers.cfg.Now()
}

// HasBacklog reports whether large values are on their way to the member.
func (p *Peer) HasBacklog() bool { return p.Backlog(largeValue).Bytes > 0 }

// IsCongested reports whether a value of that size would wait long, and make the later ones wait longer.
func (p *Peer) IsCongested(size int) bool {
	backlog, mostBytes := p.Backlog(size), congestedBytes
	if size < largeValue { // it shares the connection of small calls
		mostBytes = manyBytes
	}
	return backlog.Wait > congestedWait || backlog.Bytes > mostBytes
}
