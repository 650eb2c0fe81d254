package tasks

import (
	"context"
	"math"
	"sync/atomic"
	"time"
)

// Alarm runs a function when the earliest of many timers is due. Its times are uptimes.
type Alarm struct {
	at   atomic.Int64
	wake chan struct{} // has room for one; filled when at has become earlier
}

// NewAlarm returns an alarm that is due.
func NewAlarm() *Alarm { return &Alarm{wake: make(chan struct{}, 1)} }

// Due returns when the function runs next.
func (a *Alarm) Due() time.Duration { return time.Duration(a.at.Load()) }

// By makes the alarm due at t, unless it is due earlier. It does not wait, so any lock may be held.
func (a *Alarm) By(t time.Duration) {
	for {
		old := a.at.Load()
		if int64(t) >= old {
			return
		}
		if a.at.CompareAndSwap(old, int64(t)) {
			Signal(a.wake)
			return
		}
	}
}

// Run calls f whenever the alarm is due, until ctx ends. Two calls begin at least pause apart.
// f must call By for all timers that are left.
func (a *Alarm) Run(ctx context.Context, now func() time.Duration, pause time.Duration, f func()) {
	t := time.NewTimer(0)
	defer t.Stop()
	for last := -pause; ; {
		t.Reset(max(a.Due(), last+pause) - now())
		select {
		case <-ctx.Done():
			return
		case <-a.wake:
		case <-t.C:
			last = now()
			a.at.Store(math.MaxInt64) // before f reads the timers, so that one set meanwhile counts
			f()
		}
	}
}
