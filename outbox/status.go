package outbox

import (
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/symptoms"
)

// Warning names a table that needs care, although Wait succeeds.
type Warning struct {
	Table string
	// Problem is "no_triggers" for a partition that is a foreign table or has no triggers. Its cache is cleared every 10 s.
	// It is "no_keys" if each write clears the cache, because a rule's column is gone or has no single text.
	Problem string
}

const noTriggers, noKeys = "no_triggers", "no_keys"

var problemTexts = map[string]string{
	noTriggers: "The partition %s has no triggers or is a foreign table, so its cache is cleared every 10 s.",
	noKeys:     "The triggers of %s cannot name keys, so each write clears the cache.",
}

// Warnings returns up to 16 warnings from the follower's last check of the tables. It does not ask the database.
func (f *Follower) Warnings() []Warning {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.found.warnings)
}

// addSymptoms tells package health what the status and the dashboard should say.
func (f *Follower) addSymptoms(report *symptoms.Report) {
	f.mu.Lock()
	defer f.mu.Unlock()
	isBroken := f.found.missing != nil || f.found.unsound != nil
	isLate := time.Since(f.succeeded) > lateAfter
	switch {
	case f.failure != nil && (isBroken || isLate):
		report.OutboxBehind = f.failure.Error() + "."
	case isLate:
		report.OutboxBehind = fmt.Sprintf("No poll has ended for over %v.", lateAfter)
	case f.stats.OldestRecord > lateAfter:
		report.OutboxBehind = fmt.Sprintf("Records are older than %v. Followers outside this cluster: %d.", lateAfter, f.stats.Outside)
	}
	for _, w := range f.found.warnings {
		report.OutboxTables = append(report.OutboxTables, symptoms.Table{Name: w.Table, Detail: fmt.Sprintf(problemTexts[w.Problem], w.Table)})
	}
}
