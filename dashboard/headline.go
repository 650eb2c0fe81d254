package dashboard

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"
)

// presentFor is how long a count or a loss belongs to the present after it last rose.
const presentFor = 30 * time.Second

// isPast reports whether something that last happened at that time is over.
func (s *state) isPast(at int64) bool { return s.Now-at > presentFor.Milliseconds() }

// troubles lists what is wrong now, and then what went wrong in the last 15 minutes. A verdict about
// something that is over has Past set. Within a rank the order is that of the calls here, so a cause
// comes before what follows from it.
func (s *state) troubles(r *recent, members map[string]*member) []verdict {
	ofCaches, badByFailure := s.ofCaches(r)
	list := slices.Concat(
		s.ofLosses(r),
		s.ofFiles(r, members),
		s.ofLateFiles(members),
		s.ofEvictions(r, members),
		s.ofCopies(r, members),
		s.ofPatterns(members),
		s.ofGrowing(members),
		s.ofNodes(r, members),
		s.ofFailures(r, members, badByFailure),
		s.ofExposed(r, members),
		ofCaches,
		s.ofSymptoms(members),
	)
	slices.SortStableFunc(list, func(a, b verdict) int { return a.rank() - b.rank() })
	return list
}

// rank is lower for a trouble that is shown earlier.
func (v *verdict) rank() int {
	switch {
	case v.Level == "bad" && !v.Past:
		return 0
	case v.Level == "warn" && !v.Past:
		return 1
	case v.Level == "bad":
		return 2
	case !v.Past: // a node that gives no report
		return 3
	}
	return 4
}

// headline splits the troubles into the headline and the lines below it. The headline is about the present.
func (s *state) headline(r *recent, here []*member, troubles []verdict) (verdict, []verdict) {
	if len(troubles) == 0 {
		return s.untroubled(r, here), nil
	}
	if !troubles[0].Past {
		return troubles[0], troubles[1:]
	}
	title := plural(float64(s.serving()), "node") + " serve now"
	if s.serving() == 1 {
		title = "1 node serves now"
	}
	if troubles[0].Level == "bad" {
		return verdict{Level: "warn", Title: title + ", but there was trouble", Text: "Its effects may last."}, troubles
	}
	return verdict{Level: "good", Title: title, Text: "The earlier trouble is over."}, troubles
}

// serving counts the nodes that serve, and answer.
func (s *state) serving() (count int) {
	for _, n := range s.Nodes {
		if n.State == "alive" {
			count++
		}
	}
	return count
}

// ofLosses lists stale reads and lost entries.
func (s *state) ofLosses(r *recent) (list []verdict) {
	if s.Freshness.Level == "bad" {
		list = append(list, verdict{
			Level: "bad", Title: s.Freshness.Title, Text: "An answer was older than a write that had returned before.",
			Past: len(s.Wrong) > 0 && s.isPast(s.Wrong[0].At),
		})
	}
	if r.slotsLost > 0 {
		list = append(list, verdict{Level: "bad", Title: "Entries were lost", Past: s.isPast(r.lostAt), Text: fmt.Sprintf(
			"No copy was left of %s, last %s. More nodes failed than there are backups, or the network was partitioned.",
			plural(float64(r.slotsLost), "slot"), s.ago(r.lostAt))})
	}
	return list
}

// ofNodes lists the nodes that are silent or not ready, and those that give no report.
func (s *state) ofNodes(r *recent, members map[string]*member) (list []verdict) {
	var unknown []string
	for _, n := range s.Nodes {
		switch m := members[n.Name]; {
		case n.State == "silent":
			list = append(list, verdict{
				Level: "bad", Title: n.Name + " does not answer", Text: "Calls for its keys wait or fail.",
				Advice: "Wait a few seconds: the others drop a node that hangs. If this stays, check its process and its peer port.",
			})
		case n.State != "alive": // a node is not ready while it joins or leaves
		case n.Why != "" || m == nil || m.Health == nil:
			unknown = append(unknown, n.Name)
		case m.Health.NotReady != "":
			list = append(list, verdict{Level: "bad", Title: n.Name + " is not ready", Text: m.Health.NotReady})
		case m.Health.UnreadyAt >= r.since && !near(m.Health.UnreadyAt, m.Health.PausedAt): // ofFailures tells of a pause
			text := fmt.Sprintf("That was %s: %s.", s.ago(m.Health.UnreadyAt), m.Health.WasUnready)
			list = append(list, verdict{Level: "warn", Title: n.Name + " was not ready", Text: text, Past: true})
		}
	}
	if len(unknown) > 0 {
		list = append(list, verdict{Level: "off", Title: "Trouble on " + few(unknown) + " cannot be seen", Text: "A node of an older version, or without a dashboard, does not report it."})
	}
	return list
}

// ofExposed tells of the slots without a second copy.
func (s *state) ofExposed(r *recent, members map[string]*member) []verdict {
	exposed, serving := 0, 0
	for _, n := range s.Nodes {
		if n.State == "alive" || n.State == "silent" {
			serving++
		}
	}
	for _, m := range s.reporting(members) {
		exposed += m.Health.Exposed
	}
	if exposed == 0 {
		return nil
	}
	v := verdict{Level: "warn", Title: plural(float64(min(exposed, s.Slots)), "slot") + " without a second copy", Text: "Stop no node until the backups are made."}
	if serving < 2 {
		v.Text = "Only one node serves. If it crashes, all entries are gone. Start another."
		unintended := func(e event) bool { return !r.hasLeftSince(e) }
		if slices.ContainsFunc(r.failures, unintended) { // otherwise it may be meant to run alone
			v.Level = "bad"
		}
	}
	return []verdict{v}
}

// reporting yields the serving nodes that have just reported their health, by name.
func (s *state) reporting(members map[string]*member) iter.Seq2[string, *member] {
	return func(yield func(string, *member) bool) {
		for _, n := range s.Nodes {
			m := members[n.Name]
			if n.State != "alive" || n.Why != "" || m == nil || m.Health == nil {
				continue
			}
			if !yield(n.Name, m) {
				return
			}
		}
	}
}

// cacheTroubles say what each count means, the worst first. A count is bad from a part of all calls of a
// cache on, and a warning below that. A passing trouble leaves nothing behind when it is over.
var cacheTroubles = []struct {
	kind        int
	badFrom     float64
	passing     bool
	noun, title string
	text        string
}{
	{unconfirmed, 0, false, "delete", "not confirmed", "A node may still serve what was deleted."},
	{inDoubt, 0, false, "write", "refused in doubt", "A recent deletion could not be ruled out, so new keys may have been refused."},
	{tagsForgotten, 0, false, "invalidated tag", "forgotten", "They did not fit into memory, so older tagged entries were removed. Every node counts them."},
	{mismatched, 0, false, "read", "of a mismatched value", "It was written for another version of its type."},
	{notStored, 0, false, "value", "not stored", "They cannot be encoded, are too large, or have too many tags."},
	{notDecoded, 0.01, false, "value", "not decoded", "They count as misses. The type or the Codec may have changed."},
	{failed, 0.01, true, "call", "failed", "Each attempt counts, also if a retry has succeeded."},
	{loadFailed, 0.01, true, "load", "failed", "The loader returned an error, or took too long."},
	{notExtended, 0.01, false, "session", "not extended", "A save in the background failed, so the session ends earlier."},
}

// ofCaches lists the troubles that were counted, each with the caches that have most of it. It also reports
// whether a node's failure explains a bad one.
func (s *state) ofCaches(r *recent) (list []verdict, badByFailure bool) {
	for _, t := range cacheTroubles {
		count := func(name string) uint64 { return r.caches[name].Counts[t.kind] }
		names := slices.DeleteFunc(slices.Collect(maps.Keys(r.caches)), func(name string) bool { return count(name) == 0 })
		if len(names) == 0 {
			continue
		}
		slices.SortFunc(names, func(a, b string) int { return cmp.Or(cmp.Compare(count(b), count(a)), cmp.Compare(a, b)) })
		v := verdict{Level: "warn", Title: plural(float64(r.total(t.kind)), t.noun) + " " + t.title}
		for i, name := range names {
			if float64(count(name)) >= t.badFrom*float64(r.caches[name].Counts[allCalls]) {
				v.Level = "bad"
			}
			names[i] = cmp.Or(name, otherCaches)
		}
		v.Text = fmt.Sprintf("In %s, last %s. %s", few(names), s.ago(r.last[t.kind]), t.text)
		v.Past = s.isPast(r.last[t.kind]) || t.passing && s.hasRecovered(r, t.kind)
		if v.Past && t.passing {
			v.Level = "warn"
		}
		list = append(list, v)
		if v.Level == "bad" && !v.Past && r.failureExplains(t.kind) {
			badByFailure = true
		}
	}
	return list, badByFailure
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
		v.Title = "No trouble since the start, " + s.ago(from)
	}
	v.Text = "The nodes have counted " + plural(float64(r.total(allCalls)), "call") + ", and no failure."
	if n := r.total(evicted); n > 0 {
		v.Text += " Memory is full: " + plural(float64(n), "eviction") + " made room."
	}
	return v
}

// ago says how long ago a time was. A time of day would be in the server's zone, not in the reader's.
func (s *state) ago(at int64) string {
	d := time.Duration(max(s.Now-at, 0)) * time.Millisecond
	if d < 2*time.Minute {
		return fmt.Sprintf("%d s ago", d/time.Second)
	}
	return fmt.Sprintf("%d min ago", d/time.Minute)
}

// few names the first three of a list.
func few(names []string) string {
	const most = 3
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
