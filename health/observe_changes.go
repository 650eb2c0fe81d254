package health

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
)

const (
	// A member's acknowledgement of a local cache invalidation is late after lateAfter, a bound of the latency histogram.
	lateAfter = 25 * time.Millisecond
	// A member is reported as slow if over 1 % of its acknowledgements were late in lateReadings of the about 15 readings
	// of a window. A higher share would miss a CPU-throttled member, which delays queued writers only once for each pause.
	lateReadings = 8
	// A shorter delay raises no alarm. It is listed as an earlier incident when it ends, if it lasted for briefReadings
	// readings and had briefAnswers late acknowledgements.
	briefReadings = 3
	briefAnswers  = 10

	// Invalidations are reported as failing once they have failed in failingReadings readings that span failingFor,
	// which is longer than a failover.
	failingReadings = 3
	failingFor      = 10 * time.Second
	// Failed invalidations that are more than failuresApart apart belong to separate incidents.
	failuresApart = 5 * time.Minute
)

// changes is what the observer remembers about the invalidations of local caches that this node has sent.
type changes struct {
	sample   cluster.Stats // the statistics that observeChanges last evaluated
	sampleAt time.Duration

	lateAt  map[string][]time.Duration // by member, the readings of the last window with late answers
	failing failingStreak
}

// failingStreak is a series of readings with failed changes, and few successful ones between them.
type failingStreak struct {
	first, last time.Duration
	readings    int
	begun       uint64 // the invalidations begun since the last reading with a failure
}

// answersSince counts a member's late and total acknowledgements of local cache invalidations since an earlier reading.
func (r *reading) answersSince(earlier *cluster.Stats, member string) (late, all uint64) {
	from, to := earlier.Peers[member].Announcements, r.Peers[member].Announcements
	return excess(countOver(&to, lateAfter), countOver(&from, lateAfter)), excess(to.Count, from.Count)
}

// observeChanges reports slow and failing invalidations of local caches. Its thresholds count readings, so it skips the
// statistics of one that closely follows another, as every call of Verdict takes a reading.
func (o *observer) observeChanges(r *reading) {
	if o.uptime-o.sampleAt >= readEvery*3/4 {
		o.noteLateAnswers(r)
		o.observeFailedChanges(r)
		o.sample, o.sampleAt = r.Stats, o.uptime
	}
	for member, times := range o.lateAt {
		if len(times) >= lateReadings {
			o.hold(o.delayBy(r, member))
		}
	}
}

// delayBy returns the finding for a member's late acknowledgements. It blames the member only if others are much faster.
func (o *observer) delayBy(r *reading, member string) finding {
	if o.standsOut(r, member) {
		return finding{Name: memberDelaysChanges, Subject: member, Detail: o.Node + " waits for " + member + "."}
	}
	return finding{Name: changesSlow}
}

func (o *observer) noteLateAnswers(r *reading) {
	lateAt := make(map[string][]time.Duration)
	for member := range r.Peers {
		times := slices.DeleteFunc(o.lateAt[member], func(at time.Duration) bool { return o.uptime-at >= window })
		if late, all := r.answersSince(&o.sample, member); 100*late > all {
			times = append(times, o.uptime)
		}
		hasJustEnded := len(times) >= briefReadings && times[len(times)-1] == o.sampleAt
		if late, _ := r.answersSince(&o.lastWindow, member); hasJustEnded && late >= briefAnswers {
			o.note(o.delayBy(r, member))
		}
		lateAt[member] = times
	}
	o.lateAt = lateAt
}

// standsOut reports whether a member was late ten times as often as at least half of the others that were asked.
// Only their prompt answers show that the delay is not this node's own.
func (o *observer) standsOut(r *reading, member string) bool {
	late, all := r.answersSince(&o.lastWindow, member)
	var asked, prompt int
	for other := range r.Peers {
		otherLate, otherAll := r.answersSince(&o.lastWindow, other)
		if other == member || 2*otherAll < all { // a member with so few answers has only just joined
			continue
		}
		asked++
		if late >= 10*max(otherLate, 1) { // a few answers may be prompt by luck
			prompt++
		}
	}
	return prompt > 0 && 2*prompt >= asked
}

// observeFailedChanges reports when invalidations of local caches keep failing. It compares the failures with the number
// of invalidations, because among all calls the hits would hide them.
func (o *observer) observeFailedChanges(r *reading) {
	streak := &o.failing
	var failed uint64
	for cache, c := range r.applicationCaches {
		if c.Local {
			last := cacheIn(&o.sample, cache)
			streak.begun += excess(c.Writes, last.Writes)
			failed += excess(c.FailedWrites, last.FailedWrites)
		}
	}
	if failed == 0 {
		return
	}
	if streak.readings == 0 || streak.begun > 4*failed || o.uptime-streak.last > failuresApart {
		*streak = failingStreak{first: o.uptime}
	}
	streak.readings++
	streak.last, streak.begun = o.uptime, 0
	if streak.readings >= failingReadings && streak.last-streak.first >= failingFor {
		o.note(finding{Name: changesKeepFailing})
	}
}
