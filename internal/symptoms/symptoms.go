// Package symptoms carries what a node's Redis listeners, its outbox, its jobs and its sampler notice to package health, which judges it.
// So that package depends on none of them. A Report has no key, value or channel.
package symptoms

import (
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node"
)

// Kept is how long a report has an event.
const Kept = 15 * time.Minute

// Report is what the listeners of one node have noticed.
type Report struct {
	Stalled   []Stall
	Closed    []Closing
	Unmatched []Unmatched
	Rewritten []Rewritten
	Stopped   []Script

	PatternsDiffer   string // how the patterns of the cluster's listeners differ
	PatternsConflict bool   // commands fail because of that
	StaleReads       uint64 // that the sampler has found since its start

	OutboxBehind string // why a follower's caches may be behind the database
	OutboxTables []Table

	Jobs []Job
}

// Job is a job that is scheduled on the node. It has no error's text, which may have a secret.
type Job struct {
	Name               string
	Succeeded, GivenUp time.Time // the last such event on any replica, or zero
	Now                time.Time // by the clock of those two
	IsLate             bool      // it has run here for longer than its period
	IsStuck            bool      // this node cannot get its lock, its records or its next time
	HasFailed          bool      // since its last success
}

// Trouble returns the rest of a sentence that begins with the job, or "" if all is well.
func (j *Job) Trouble() string {
	switch {
	case j.IsLate:
		return "runs for longer than its period"
	case j.IsStuck:
		return "cannot be started or recorded"
	case j.HasFailed:
		return "has failed, and has not succeeded since"
	case j.GivenUp.After(j.Succeeded) || j.Now.Sub(j.GivenUp) < time.Hour: // the next run may succeed at once
		return "had a run that was given up after three takeovers"
	}
	return ""
}

// Table is a table of the database that an outbox cannot follow fully.
type Table struct{ Name, Detail string }

// Stall describes the subscribers, or the other clients, that do not read now.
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
	Reason  string // the label of the metric
	Title   string
	Why     string
	Remedy  string
	Client  string
	Age     time.Duration
	Earlier int // how many came before it, without a pause of Kept
}

// Script is the last script that a listener has stopped.
type Script struct {
	SHA, Reason string
	Age         time.Duration
}

// Unmatched is a pattern that no key has matched, although clients write other keys.
type Unmatched struct {
	Pattern string // as users write it, in quotes
	Remedy  string
	// OtherDB says that keys with its prefix are written to another database, which Remedy names.
	OtherDB bool
	// Protected says that the pattern has a reserve or keep-deleted, so it is probably meant for sessions.
	Protected bool
}

// Rewritten is a cache in which a client has written a deleted key again and again, or most deleted keys once.
type Rewritten struct {
	Cache  string
	Age    time.Duration // of the last such write
	Detail string
}

// RewrittenRemedy says what to do about a Rewritten.
const RewrittenRemedy = "Give each login a new session id: in PHP, set session.use_strict_mode = 1. " +
	"If keys are meant to come back, such as locks or sessions that are renewed by DEL and SET, replace keep-deleted with reserve=0.5."

// Listeners are those of one node.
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

// Report asks all listeners.
func (l *Listeners) Report() Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	var r Report
	for report := range l.reports {
		(*report)(&r)
	}
	return r
}
