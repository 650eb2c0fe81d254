package dashboard

import (
	"time"

	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/base/words"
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
		from = min(from, m.Health.Started)
	}
	v := verdict{Level: "good", Title: "No trouble in the last 15 minutes"}
	if from > r.since {
		v.Title = "No trouble since the start, " + words.Ago(time.Duration(s.Now-from)*time.Millisecond)
	}
	v.Text = "The nodes have counted " + words.Plural(r.total(allCalls), "call") + "."
	return v
}

// leastReads is how many reads a hit ratio needs before it says anything about the cache.
const leastReads = 100

// unreported returns the name of a node whose counts are missing, or "".
func (s *state) unreported() string {
	for _, n := range s.Nodes {
		if n.Why != "" {
			return n.Name
		}
	}
	return ""
}

// benefit says whether the caches help.
func (r *recent) benefit(unreported string) verdict {
	if unreported != "" {
		return verdict{Level: "off", Title: "The hit ratio is not known", Text: unreported + " does not report its reads."}
	}
	hits, reads := r.total(found), r.total(found)+r.total(missed)
	if reads == 0 {
		return verdict{Level: "off", Title: "No reads yet", Text: "The nodes have counted none in the last 15 minutes."}
	}
	v := verdict{Level: "off", Title: percent(quotient(hits, reads)) + " of reads are hits"}
	v.Text = "The nodes have counted " + words.Plural(hits, "hit") + " in " + words.Plural(reads, "read") + " in the last 15 minutes."
	var spared uint64
	for _, c := range r.caches {
		spared += c.Counts.spared()
	}
	if loads := r.total(loaded); loads > 0 || spared != hits {
		v.Title = percent(quotient(spared, reads)) + " of reads needed no query"
		v.Text += " They have loaded " + words.Plural(loads, "key") + "."
	}
	if reads < leastReads {
		v.Title = "Too few reads to tell"
	} else if 2*spared >= reads {
		v.Level = "good"
	}
	return v
}

// capacity says whether the caches are big enough. Evictions alone do not say no, because their keys may never be read again.
func (s *state) capacity(r *recent) verdict {
	if s.Sizing != "" {
		return verdict{Level: "warn", Title: "Memory is too small", Text: s.Sizing}
	}
	if n := r.total(evictedProtected); n > 0 {
		return verdict{Level: "warn", Title: "Memory is too small", Text: "Protected caches had " + words.Plural(n, "eviction") + " in the last 15 minutes."}
	}
	if full, n := evictionsIn(s.caches(true)); n > 0 {
		text := "Size is reached in " + words.Few(full) + ": " + words.Plural(n, "eviction") + " made room. A larger Size may give more hits."
		return verdict{Level: "off", Title: "A local cache is full", Text: text}
	}
	if _, n := evictionsIn(s.caches(false)); n > 0 {
		text := words.Plural(n, "eviction") + " made room. The nodes have counted few or no misses of evicted keys."
		return verdict{Level: "off", Title: "Memory is full", Text: text}
	}
	if name := s.unreported(); name != "" {
		return verdict{Level: "off", Title: "Evictions are not known", Text: name + " does not report its evictions."}
	}
	var fullest float64
	for _, n := range s.Nodes {
		if n.isFull() {
			return verdict{Level: "off", Title: "Memory is nearly full", Text: n.Name + " may soon have to evict entries."}
		}
		fullest = max(fullest, float64(n.ownBytes())/float64(max(n.Budget, 1)))
	}
	if len(s.Table) == 0 {
		return verdict{Level: "off", Title: "Nothing is cached yet", Text: "No cache has entries."}
	}
	v := verdict{Level: "good", Title: "Big enough so far", Text: "No cache had evictions in the last 15 minutes."}
	if !s.OnlyLocal {
		v.Text += " The fullest node uses " + percent(&fullest) + " of its Memory."
	}
	return v
}
