package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/base/words"
	"github.com/peercache/peercache/internal/symptoms"
)

// unreadReasons are the reasons for closing the connection of a client that did not read.
var unreadReasons = []string{"unread_messages", "unread_replies", "fell_behind"}

// observeSymptoms notes what the node's Redis listeners, its outbox, its jobs and its sampler have seen.
func (o *observer) observeSymptoms(r *reading) {
	s := &r.symptoms
	if count := excess(s.StaleReads, o.staleReads); count > 0 {
		o.note(finding{Name: staleReads, Count: count})
	}
	o.staleReads = s.StaleReads
	if s.OutboxBehind != "" {
		o.hold(finding{Name: outboxBehind, Detail: strings.ReplaceAll(s.OutboxBehind, "\n", "; ")})
	}
	for _, t := range s.OutboxTables {
		o.hold(finding{Name: outboxIncomplete, Subject: t.Name, Detail: t.Detail})
	}
	for _, job := range s.Jobs {
		if trouble := job.Trouble(); trouble != "" {
			o.hold(finding{Name: jobFailing, Subject: job.Name, Detail: fmt.Sprintf("The job %q %s.", job.Name, trouble)})
		}
	}
	if s.PatternsConflict {
		o.hold(finding{Name: patternsDiffer, Detail: s.PatternsDiffer + "."})
	} else if s.PatternsDiffer != "" {
		o.hold(finding{Name: patternOptionsDiffer, Detail: s.PatternsDiffer + "."})
	}
	for _, u := range s.Unmatched {
		if !u.OtherDB { // the remedy for a wrong database has its own warning
			u.Remedy += " Correcting the pattern logs everybody out once."
		}
		o.hold(finding{Name: patternUnmatched, Subject: u.Pattern, Protected: u.Protected, Next: u.Remedy})
	}
	for _, stall := range s.Stalled {
		noun := "client"
		if stall.Subscribers {
			noun = "subscriber"
		}
		detail := fmt.Sprintf("%s has %s like that, of which %s has not read for %d s.", o.Node, words.Plural(stall.Count, noun), stall.Client, stall.For/time.Second)
		o.hold(finding{Name: clientDoesNotRead, Subject: noun, Detail: detail})
	}
	for _, c := range s.Closed {
		f := finding{Name: clientDisconnected, Subject: c.Reason, Next: c.Remedy}
		f.Detail = fmt.Sprintf("%s (%s). The last was %s on %s: %s.", c.Title, words.Plural(1+c.Earlier, "time"), c.Client, o.Node, c.Why)
		if slices.Contains(unreadReasons, c.Reason) {
			f.Name = clientDoesNotRead
		}
		o.noteAged(f, c.Age)
	}
	for _, script := range s.Stopped {
		o.noteAged(finding{Name: scriptStopped, Detail: fmt.Sprintf("The last was %s on %s: %s.", script.SHA, o.Node, script.Reason)}, script.Age)
	}
	for _, w := range s.Rewritten {
		o.noteAged(finding{Name: deletedKeyRewritten, Subject: w.Cache, Detail: w.Detail, Next: symptoms.RewrittenRemedy}, w.Age)
	}
	for _, c := range slices.Backward(r.growing) { // backwards, so that each cache's largest collection is recorded last and wins
		f := finding{Name: collectionGrows, Subject: c.Cache}
		f.Detail = fmt.Sprintf("A %s has %.0f %% of the %d bytes that -max-value allows.", c.Type, 100*c.Fill(), c.Limit)
		if c.Fill() > 1 {
			f.Name = collectionFull
		}
		o.hold(f)
	}
}
