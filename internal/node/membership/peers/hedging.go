package peers

import (
	"sync"
	"time"
)

// If all members are short of CPU time, a key's backup is as slow as its owner, and hedged reads only add to the load.
// So while an owner wins most hedges, each one that it wins raises the wait before a hedge to 1.5 times as long as that
// read took. Each read then shortens the wait by 1 %, so 40 reads pass before a read as slow is hedged again.
const (
	lossesToWait = 5                // how many more hedges must have lost than won before reads wait longer
	forgetLosses = 10 * time.Second // after the last lost hedge
	maxHedgeWait = 500 * time.Millisecond
)

// hedging is the record of the recent hedges of reads at one owner.
type hedging struct {
	mu       sync.Mutex // guards what follows
	losses   int        // lost hedges minus won ones, from 0 to twice lossesToWait
	wait     time.Duration
	lastLoss time.Time
}

// NoteHedge records the end of a hedged read at this member. won says that the backup's answer was used.
func (p *Peer) NoteHedge(won bool, took time.Duration) {
	h := &p.hedging
	h.mu.Lock()
	defer h.mu.Unlock()
	if won {
		h.losses = max(h.losses-1, 0)
		return
	}
	h.losses = min(h.losses+1, 2*lossesToWait)
	h.wait = min(max(h.wait, took+took/2), maxHedgeWait)
	h.lastLoss = time.Now()
}

// NextHedgeWait counts a read at this member. It returns how long the read should wait before it is hedged, or 0
// unless most recent hedges have lost.
func (p *Peer) NextHedgeWait() time.Duration {
	h := &p.hedging
	h.mu.Lock()
	defer h.mu.Unlock()
	h.wait -= h.wait / 100
	if h.losses > 0 && time.Since(h.lastLoss) > forgetLosses {
		h.losses, h.wait = 0, 0
	}
	if h.losses <= lossesToWait {
		return 0
	}
	return h.wait
}
