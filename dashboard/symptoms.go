package dashboard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/symptoms"
)

// rewritesLast is for how long a deleted key counts as being written now, after its last write.
const rewritesLast = time.Minute

// listenerReport is what the Redis listeners of one node have noticed.
type listenerReport struct {
	symptoms.Report
	node string
	at   int64 // when it arrived, as Unix time in milliseconds
}

// ofSymptoms lists the troubles of Redis clients that cause no error.
func (s *state) ofSymptoms(members map[string]*member) []verdict {
	var all, current []listenerReport
	for _, name := range slices.Sorted(maps.Keys(members)) {
		m := members[name]
		r := listenerReport{m.Symptoms, name, m.answered.UnixMilli()}
		all = append(all, r)
		alive := slices.ContainsFunc(s.Nodes, func(n nodeState) bool { return n.Name == name && n.State == "alive" })
		if alive && m.err == nil {
			current = append(current, r)
		}
	}
	return slices.Concat(ofUnmatched(current), ofStalls(current, true), ofStalls(current, false), s.ofRewritten(all), s.ofClosed(all))
}

// ofUnmatched warns once of each pattern that has matched no key.
func ofUnmatched(reports []listenerReport) (list []verdict) {
	patterns := make(map[string]symptoms.Unmatched)
	for _, r := range reports {
		for _, u := range r.Unmatched {
			if known, ok := patterns[u.Pattern]; !ok || u.OtherDB && !known.OtherDB {
				patterns[u.Pattern] = u
			}
		}
	}
	for _, pattern := range slices.Sorted(maps.Keys(patterns)) {
		list = append(list, verdict{
			Level: "warn", Title: "The Redis pattern " + printable(pattern) + " has matched no key",
			Text:   "Clients write other keys. If sessions are among them, the pattern does not protect these.",
			Advice: printable(patterns[pattern].Remedy) + " Correcting the pattern logs everybody out once.",
		})
	}
	return list
}

// ofStalls sums up the subscribers that do not read, or the other clients.
func ofStalls(reports []listenerReport, subscribers bool) []verdict {
	var longest symptoms.Stall
	count, node := 0, ""
	for _, r := range reports {
		for _, stall := range r.Stalled {
			if stall.Subscribers != subscribers {
				continue
			}
			count += stall.Count
			if stall.For > longest.For {
				longest, node = stall, r.node
			}
		}
	}
	if count == 0 {
		return nil
	}
	noun, unread := "Redis client", "replies"
	if subscribers {
		noun, unread = "subscriber", "messages"
	}
	v := verdict{Level: "warn", Title: "A " + noun + " does not read", Advice: symptoms.StalledRemedy}
	if count > 1 {
		v.Title = plural(float64(count), noun) + " do not read"
	}
	v.Text = fmt.Sprintf("The %s for %s on %s have waited for %d s. If that goes on, it is disconnected and loses them.",
		unread, printable(longest.Client), node, longest.For/time.Second)
	return []verdict{v}
}

// ofRewritten warns once of each cache in which a deleted key is written again and again.
func (s *state) ofRewritten(reports []listenerReport) (list []verdict) {
	last := make(map[string]int64)
	for _, r := range reports {
		for _, w := range r.Rewritten {
			last[w.Cache] = max(last[w.Cache], r.at-w.Age.Milliseconds())
		}
	}
	for _, cache := range slices.Sorted(maps.Keys(last)) {
		age := time.Duration(s.Now-last[cache]) * time.Millisecond
		if age >= kept {
			continue
		}
		past, verb := age >= rewritesLast, "is"
		if past {
			verb = "was"
		}
		list = append(list, verdict{
			Level: "warn", Title: fmt.Sprintf("A deleted key of %s %s written again and again", printable(cache), verb),
			Text:   fmt.Sprintf("keep-deleted drops such writes, last %s, so a login after a logout is lost.", s.ago(last[cache])),
			Advice: symptoms.RewrittenRemedy, Past: past,
		})
	}
	return list
}

// ofClosed describes the last connection that was closed for each reason, the latest first.
func (s *state) ofClosed(reports []listenerReport) (list []verdict) {
	type closing struct {
		symptoms.Closing
		node string
		at   int64
	}
	var all []closing
	counts := make(map[string]int)
	for _, r := range reports {
		for _, c := range r.Closed {
			if at := r.at - c.Age.Milliseconds(); s.Now-at < kept.Milliseconds() {
				all = append(all, closing{c, r.node, at})
				counts[c.Reason] += 1 + c.Earlier
			}
		}
	}
	slices.SortStableFunc(all, func(a, b closing) int { return cmp.Compare(b.at, a.at) })
	for _, c := range all {
		count, isLast := counts[c.Reason]
		if !isLast {
			continue
		}
		delete(counts, c.Reason)
		text := fmt.Sprintf("That was %s on %s, %s: %s.", c.Client, c.node, s.ago(c.at), c.Why)
		if count > 1 {
			text += " It has happened " + plural(float64(count), "time") + "."
		}
		list = append(list, verdict{Level: "warn", Title: printable(c.Title), Text: printable(text), Advice: printable(c.Remedy), Past: true})
	}
	return list
}
