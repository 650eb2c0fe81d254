package waiting

import "sync/atomic"

const ShortestPoll = shortestPoll

func (w *Waits) Waiters() *atomic.Int64 { return &w.waiters }
