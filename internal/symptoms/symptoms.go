// Package symptoms passes the problems that a node's Redis listeners, outbox, jobs and stale-read sampler notice to package
// health, so that health imports none of them. A Report contains no key, value or channel name.
package symptoms

import (
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node"
)

// Kept is how long an event stays in the reports.
const Kept = 15 * time.Minute

// Report lists the problems that the components of one node have noticed.
type Report struct {
	Stalled   []Stall
	Closed    []Closing
	Unmatched []Unmatched
	Rewritten []Rewritten
	Stopped   []Script

	PatternsDiffer   string // how the patterns of the cluster's listeners differ
	PatternsConflict bool   // the patterns differ so much that commands fail
	StaleReads       uint64 // how many stale reads the sampler has found since it started

	OutboxBehind string // why this node's caches may lag behind the database, or ""
	OutboxTables []Table

	Jobs []Job
}

// Job is the state of a job that is scheduled on the node. It omits error messages, which may contain secrets.
type Job struct {
	Name               string
	Succeeded, GivenUp time.Time // when a run last succeeded, or was given up, on any replica; zero for never
	Now                time.Time // the current time on the clock that Succeeded and GivenUp use
	IsLate             bool      // the current run on this node has lasted longer than the job's period
	IsStuck            bool      // this node cannot get its lock, its records or its next time
	HasFailed          bool      // a run has failed since the last success
}

// Trouble describes the job's problem as a phrase to follow its name, or returns "" if there is none.
func (j *Job) Trouble() string {
	switch {
	case j.IsLate:
		return "runs for longer than its period"
	case j.IsStuck:
		return "cannot be started or recorded"
	case j.HasFailed:
		return "has failed, and has not succeeded since"
	case j.GivenUp.After(j.Succeeded) || j.Now.Sub(j.GivenUp) < time.Hour: // shown for an hour, even if a later run succeeds
		return "had a run that was given up after three takeovers"
	}
	return ""
}

// Table is a table of the database that an outbox cannot follow fully.
type Table struct{ Name, Detail string }

// Stall describes the Redis subscribers, or the other Redis clients, that are not reading from their connections.
type Stall struct {
	Subscribers bool
	Count       int
	Client      string // the one that has stalled first
	For         time.Duration
}

// StalledRemedy says what to do about a client that does not read or write.
const StalledRemedy = "Check whether that process is blocked, paused or overloaded."

// Closing is the last connection that a listener has closed or refused for one reason.
type Closing struct {
	Reason  string // the reason, as the metric's label spells it
	Title   string
	Why     string
	Remedy  string
	Client  string
	Age     time.Duration
	Earlier int // how many earlier closings had this reason, with no gap of Kept between them
}

// Script is the last script that a listener has stopped.
type Script struct {
	SHA, Reason string
	Age         time.Duration
}

// Unmatched is a configured Redis key pattern that no key has matched, although clients write other keys.
type Unmatched struct {
	Pattern string // as users write it, in quotes
	Remedy  string
	// OtherDB says that keys with its prefix are written to another database, which Remedy names.
	OtherDB bool
	// Protected says that the pattern has a reserve or keep-deleted, so it is probably meant for sessions.
	Protected bool
}

// Rewritten describes a keep-deleted cache in which Redis clients write deleted keys again: one key repeatedly, or most once.
type Rewritten struct {
	Cache  string
	Age    time.Duration // the time since a deleted key was last written
	Detail string
}

// RewrittenRemedy says what to do about a Rewritten.
const RewrittenRemedy = "Give each login a new session id: in PHP, set session.use_strict_mode = 1. " +
	"If keys are meant to come back, such as locks or sessions that are renewed by DEL and SET, replace keep-deleted with reserve=0.5."

// Listeners is the set of a node's components that report symptoms, such as its Redis listeners and its outbox.
type Listeners struct {
	mu      sync.Mutex // guards reports
	reports map[*func(*Report)]struct{}
}

// Of returns the listeners of a *cluster.Node.
func Of(n node.Public) *Listeners { return node.Attached[Listeners](node.Of(n)) }

// Add adds a listener, given by the function that appends its symptoms to a report.
func (l *Listeners) Add(report func(*Report)) (remove func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reports == nil {
		l.reports = make(map[*func(*Report)]struct{})
	}
	l.reports[&report] = struct{}{}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.reports, &report)
	}
}

// Report collects the current symptoms of all registered components.
func (l *Listeners) Report() Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	var r Report
	for report := range l.reports {
		(*report)(&r)
	}
	return r
}
