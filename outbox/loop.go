package outbox

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// loopState belongs to the goroutine of run.
type loopState struct {
	restored  bool       // the entries are from a data folder, and no registration was confirmed since
	found     inspection // the last one
	unapplied error      // why the records of the last read were not all applied and deleted
	misfit    error      // of the present round, see noteMisfit
	pace      pace
	stats     Stats

	// isSpare says that enough older followers are ready to work. A spare one only stays registered, unless a call waits.
	// Beside an old snapshot, each update of a registration makes all later reads slower.
	isSpare bool

	// isIdle says that the last round has read no records and succeeded, and that no member has come or gone since.
	isIdle bool

	// postponed has the caches whose Clear waits until this node meets another.
	postponed map[string]Cache
	// postponing is the ID of the registration that stays unconfirmed only because of those caches, or 0.
	postponing int64
	// cleared is not repeated if a later step of catching up fails.
	cleared clearing

	// wasAwaited says that a call has waited since the last inspection.
	wasAwaited bool

	// applied has the records that are still in the table, and were applied while the followers had these views.
	applied map[identity]bool
	views   map[int64]string
	// provisional likewise has those that were removed while an earlier cache failed. They are due again when it succeeds.
	provisional map[identity]bool

	epoch                      uint64 // when the last round began
	renewed, inspected, warned time.Time
	confirmed                  time.Time // the last renewal whose round has confirmed the registration
	nextCount                  time.Time // of the unfollowed records
}

// outcome tells the calls of Wait how a round has ended.
type outcome struct {
	done         chan struct{}
	err, unsound error // set before done is closed
}

// pace spaces the reads of records when they are costly for the server. Beside an old snapshot,
// each read must skip all records that were deleted since.
type pace struct {
	read      time.Time
	overheads [2]time.Duration // of the last two reads, because a single one may be slow by chance
	followers int
}

func (p *pace) noteRead(overhead time.Duration) {
	p.read = time.Now()
	p.overheads = [2]time.Duration{overhead, p.overheads[0]}
}

// allowsRead reports whether the rest is over. The followers that only stand by share one allowance.
func (p *pace) allowsRead(standsBy bool) bool {
	overhead := min(p.overheads[0], p.overheads[1])
	if overhead <= freeOverhead {
		return true
	}
	rest := min(restFactor*overhead, maxRest)
	if standsBy {
		rest *= time.Duration(p.followers)
	}
	return time.Since(p.read) >= rest
}

// run runs rounds until ctx ends.
func (f *Follower) run(ctx context.Context) {
	ticker := time.NewTicker(pollEvery)
	defer ticker.Stop()
	for ctx.Err() == nil {
		wake := f.wake
		if f.runRoundIfDue(ctx) != nil {
			wake = nil // waiting calls must not hammer a database that fails
		}
		select {
		case <-ticker.C:
		case <-wake:
		case <-ctx.Done():
		}
	}
	// The registration stays as a witness for the data folder, but may be evicted at once.
	if err := f.store.register(context.WithoutCancel(ctx), 0); err != nil {
		f.log.Info("outbox: the other followers keep their records until this one's registration expires", "err", err)
	}
}

func (f *Follower) runRoundIfDue(ctx context.Context) error {
	var awaited *outcome
	rested := f.loop.pace.allowsRead(false)
	if rested {
		f.mu.Lock()
		awaited = f.next
		f.next = nil
		f.mu.Unlock()
	}
	polls := rested && f.loop.stats.Working
	epoch := f.peers.currentEpoch()
	period := renewEvery
	if f.loop.isSpare {
		period = spareEvery
	}
	renew := time.Since(f.loop.renewed) >= period
	if awaited == nil && !renew && !polls && epoch == f.loop.epoch {
		return nil
	}
	f.loop.isIdle = f.loop.isIdle && epoch == f.loop.epoch
	f.loop.epoch = epoch
	f.loop.misfit = nil
	f.loop.wasAwaited = f.loop.wasAwaited || awaited != nil
	err := f.inspect(ctx) // first, because it may add a record
	err = errors.Join(err, f.runRound(ctx, renew, awaited != nil))
	if err != nil {
		f.loop.isSpare = false // so it renews its registration soon
		f.loop.isIdle = false
	}
	if ctx.Err() == nil {
		f.report(errors.Join(err, f.loop.found.unsound, f.loop.misfit))
	}
	if awaited != nil {
		awaited.err, awaited.unsound = err, f.loop.found.unsound
		close(awaited.done)
	}
	return err
}

// inspect now and then looks for missing or changed triggers, and for records that nobody follows.
func (f *Follower) inspect(ctx context.Context) error {
	if time.Since(f.loop.inspected) < inspectEvery {
		return f.loop.found.missing
	}
	found, err := f.store.inspect(ctx, f.loop.stats.Working || f.loop.wasAwaited)
	if err != nil {
		return err
	}
	for _, w := range found.warnings {
		if !slices.Contains(f.loop.found.warnings, w) {
			f.log.Warn("outbox: "+fmt.Sprintf(problemTexts[w.Problem], w.Table), "table", w.Table, "problem", w.Problem)
		}
	}
	f.loop.found = found
	f.loop.wasAwaited = false
	f.loop.inspected = time.Now()
	return errors.Join(f.countUnfollowed(ctx), f.loop.found.missing)
}

// countUnfollowed also compacts these records. Beside an old snapshot, it must skip the dead records of all caches.
func (f *Follower) countUnfollowed(ctx context.Context) error {
	begun := time.Now()
	if f.loop.isSpare || begun.Before(f.loop.nextCount) {
		return nil
	}
	counts, err := f.store.unfollowed(ctx)
	f.loop.nextCount = begun.Add(min(countFactor*time.Since(begun), maxCountRest))
	maps.DeleteFunc(counts, func(name string, _ int) bool { return f.caches[name] != nil }) // its registration may have expired
	f.loop.stats.Unfollowed = 0
	for name, count := range counts {
		f.loop.stats.Unfollowed += count
		if count > maxUnfollowed {
			err = errors.Join(err, f.store.compact(ctx, name))
		}
	}
	return err
}

// report gives the result of a round to the log and to Stats.
func (f *Follower) report(err error) {
	stats := &f.loop.stats
	if err != nil {
		stats.Failures++
	}
	inTrouble := err != nil || stats.OldestRecord > lateAfter
	if inTrouble && time.Since(f.loop.warned) >= warnEvery {
		f.loop.warned = time.Now()
		f.log.Warn("outbox: the caches may be behind the database", "oldest_record", stats.OldestRecord, "followers_outside", stats.Outside, "err", err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stats, f.failure, f.found = *stats, err, f.loop.found
	if err == nil {
		f.succeeded = time.Now()
	}
}
