package dashboard

import (
	"time"

	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/words"
)

// pageLevels are the page's names for the levels of package health.
var pageLevels = map[health.Level]string{health.Red: "bad", health.Amber: "warn", health.Unknown: "off", health.Busy: "busy", health.Green: "busy"}

func lineOf(c health.Condition) verdict {
	return verdict{Condition: c.Name, Level: pageLevels[c.Level], Title: c.Title, Text: c.Evidence, Advice: c.Next}
}

// headline splits the cluster's verdict into the headline and the lines below it. The headline is about the present.
func (s *state) headline(v health.Verdict, r *recent, here []*member) (verdict, []verdict) {
	var lines []verdict
	for _, c := range v.Conditions {
		lines = append(lines, lineOf(c))
	}
	for _, c := range v.Earlier {
		line := lineOf(c)
		line.Past = true
		lines = append(lines, line)
	}
	if len(lines) == 0 {
		return s.untroubled(r, here), nil
	}
	if len(v.Conditions) > 0 {
		return lines[0], lines[1:]
	}
	return verdict{Level: "good", Title: "No trouble now", Text: "The earlier trouble is over."}, lines
}

// untroubled is the headline if there is no trouble. It speaks only of the time that a node has watched.
func (s *state) untroubled(r *recent, here []*member) verdict {
	from := s.Now
	for _, m := range here {
		if m.Health != nil {
			from = min(from, m.Health.Started)
		}
	}
	v := verdict{Level: "good", Title: "No trouble in the last 15 minutes"}
	if from > r.since {
		v.Title = "No trouble since the start, " + words.Ago(time.Duration(s.Now-from)*time.Millisecond)
	}
	v.Text = "The nodes have counted " + words.Plural(r.total(allCalls), "call") + "."
	if _, n := evictionsIn(s.caches(false)); n > 0 {
		v.Text += " Memory is full: " + words.Plural(n, "eviction") + " made room."
	}
	if full, n := evictionsIn(s.caches(true)); n > 0 {
		v.Text += " Size is reached in " + words.Few(full) + ": " + words.Plural(n, "eviction") + " made room."
	}
	return v
}
