package loading

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
)

// When a loader has ended with its call, the first reader that asks gets the next turn. Callers usually have about the
// same time, so the query of one that has waited long would be cut off too, and so on. Each reader therefore pauses for
// a part of its wait, which lets the newest one of the cluster go first.
//
// But even that one may have too little time. So a reader that has outlasted those that gave up pauses much less.
// Deadlines would not tell these apart, because clients hang up earlier.

const (
	leastPause  = 5 * time.Millisecond // so that a patient reader in another zone is first
	partOfWait  = 32
	patientLead = 64 // patient readers keep their order, because all seem patient until one has given up here
)

// standBack makes that pause, and returns the next state.
func (r *reader) standBack(ctx context.Context) state {
	if r.givesUp() {
		return done
	}
	waited := r.cfg.Clock.Uptime() - r.begun
	pause := min(leastPause+waited/partOfWait, ownerTimeout)
	if others := time.Duration(r.op.Namespace.GaveUpAfter.Load()); waited > others+others/2 {
		pause /= patientLead
	}
	tasks.Sleep(ctx, pause)
	return asking
}

// noteLeaving is called when the reader returns.
func (r *reader) noteLeaving(ctx context.Context) {
	if ctx.Err() != nil {
		r.op.Namespace.GaveUpAfter.Store(int64(r.cfg.Clock.Uptime() - r.begun))
	}
}
