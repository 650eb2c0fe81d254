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
	restored  bool       // the node restored its entries from a data directory, and has not caught up since
	found     inspection // result of the last inspection of the catalog
	unapplied error      // why the records of the last read were not all applied and deleted
	misfit    error      // why this round had to clear a cache that does not fit its rule, see noteMisfit
	pace      pace
	stats     Stats

	// isSpare says that enough older followers are ready to poll, so this one only renews its registration unless Wait is
	// called. That spares the server: while it keeps an old snapshot, each update of a registration slows later reads.
	isSpare bool

	// isIdle says that the last round has read no records and succeeded, and that no member has come or gone since.
	isIdle bool

	// postponed has the caches that this lone node has never used, and whose Clear waits until it meets another node.
	postponed map[string]Cache
	// postponing is the ID of the registration that stays unconfirmed only because a Clear is postponed, or 0.
	postponing int64
	// cleared remembers the Clears for a new registration, so that they are not repeated if a later step fails.
	cleared clearing

	// wasAwaited says that Wait or Follow has waited for a round since the last inspection of the catalog.
	wasAwaited bool

	// applied has the records that were applied but are still in the table. It is valid only as long as the followers'
	// views of the cluster equal views.
	applied map[identity]bool
	views   map[int64]string
	// provisional has the records that were applied while an earlier cache in Follow's order was failing. They are applied
	// again when that cache succeeds, because later caches may have reloaded stale values from it.
	provisional map[identity]bool

	epoch                      uint64 // the count of membership changes when the last round began
	renewed, inspected, warned time.Time
	confirmed                  time.Time // time of the last renewal whose round also confirmed the registration
	nextCount                  time.Time // when to count the records of unfollowed caches again
}

// outcome tells the calls of Wait how a round has ended.
type outcome struct {
	done         chan struct{}
	err, unsound error // set before done is closed
}

// pace throttles the reads of records when they are costly for the server. That happens while another transaction keeps
// an old snapshot, because each read must then skip all records that were deleted since.
type pace struct {
	read      time.Time
	overheads [2]time.Duration // server overhead of the last two reads; a single slow read may be chance
	followers int
}

func (p *pace) noteRead(overhead time.Duration) {
	p.read = time.Now()
	p.overheads = [2]time.Duration{overhead, p.overheads[0]}
}

// allowsRead reports whether enough time has passed since the last costly read. For a standby follower the pause is
// multiplied by the number of followers, so that all standbys together cost the server no more than the active one.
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
	// Expire the registration, so that others may evict it at once. Until they do, it proves to a node that restarts from
	// this data directory that no record was missed.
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
	err := f.inspect(ctx) // must come before the round's read, because it may add a record
	err = errors.Join(err, f.runRound(ctx, renew, awaited != nil))
	if err != nil {
		f.loop.isSpare = false // renew the registration at the faster rate after a failure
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

// countUnfollowed counts the records of caches that no replica follows, and compacts large backlogs of them. It spaces
// its runs, because under an old database snapshot the count must skip the dead rows of all caches.
func (f *Follower) countUnfollowed(ctx context.Context) error {
	begun := time.Now()
	if f.loop.isSpare || begun.Before(f.loop.nextCount) {
		return nil
	}
	counts, err := f.store.unfollowed(ctx)
	f.loop.nextCount = begun.Add(min(countFactor*time.Since(begun), maxCountRest))
	maps.DeleteFunc(counts, func(name string, _ int) bool { return f.caches[name] != nil }) // this follower's own caches appear if its registration has expired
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
