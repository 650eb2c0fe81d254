package peers

import (
	"sync/atomic"
	"time"
)

// If all members are short of CPU time, a key's backup is as slow as its owner, and hedged reads only add to the load.
// So each hedged read that the owner answers first makes later reads wait longer before they hedge, and each read
// shortens that wait again. The wait converges to where one read in readsPerLoss is hedged in vain. Hedges that the
// backup answers first are not limited.
const (
	readsPerLoss = 20
	delayPerLoss = 4 * time.Millisecond
	freeDelay    = 5 * delayPerLoss // this much of the delay is ignored, so a few useless hedges change nothing
	maxDelay     = time.Second
	forgetLosses = 10 * time.Second // the delay is reset this long after the last useless hedge
)

// hedging tracks how much later reads from one owner are hedged, because that owner has answered hedged
// reads before the backup did.
type hedging struct {
	delay    atomic.Int64 // a time.Duration that includes freeDelay
	lastLoss atomic.Pointer[time.Time]
}

// NoteLostHedge records that this member has answered a hedged read before its backup did.
func (p *Peer) NoteLostHedge() {
	p.hedging.lastLoss.Store(new(time.Now()))
	if p.hedging.delay.Load() < int64(maxDelay) {
		p.hedging.delay.Add(int64(delayPerLoss))
	}
}

// NextHedgeDelay counts a read at this member, and returns how much longer than usual it waits before it is hedged.
func (p *Peer) NextHedgeDelay() time.Duration {
	h := &p.hedging
	if h.delay.Load() <= 0 {
		return 0
	}
	if time.Since(*h.lastLoss.Load()) > forgetLosses {
		h.delay.Store(0)
		return 0
	}
	return max(time.Duration(h.delay.Add(-int64(delayPerLoss/readsPerLoss)))-freeDelay, 0)
}
