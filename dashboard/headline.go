package dashboard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// troubles lists what went wrong in the last 15 minutes, the worst first. Nodes that give no report
// come last.
func (s *state) troubles(r *recent, members map[string]*member) []verdict {
	var list []verdict
	if s.Freshness.Level == "bad" {
		list = append(list, verdict{Level: "bad", Title: s.Freshness.Title, Text: "An answer was older than a write that had returned before."})
	}
	if r.slotsLost > 0 {
		list = append(list, verdict{Level: "bad", Title: "Entries were lost", Text: fmt.Sprintf(
			"No copy was left of %s, last %s. More nodes failed than there are backups, or the network was partitioned.",
			plural(float64(r.slotsLost), "slot"), s.ago(r.lostAt))})
	}
	list = append(list, s.ofPatterns(members)...)
	list = append(list, s.ofGrowing(members)...)
	list = append(list, s.ofNodes(r, members)...)
	levels := []string{"bad", "warn", "off"}
	byLevel := func(a, b verdict) int { return slices.Index(levels, a.Level) - slices.Index(levels, b.Level) }
	slices.SortStableFunc(list, byLevel)
	ofCaches, badByFailure := s.ofCaches(r)
	if len(r.failures) > 0 { // a cause comes before what follows from it
		v := s.ofFailures(r.failures)
		if badByFailure {
			v.Level = "bad"
		}
		afterBad, _ := slices.BinarySearchFunc(list, verdict{Level: "warn"}, byLevel)
		list = slices.Insert(list, afterBad, v)
	}
	list = append(list, ofCaches...)
	slices.SortStableFunc(list, byLevel)
	return list
}

// failureExplains reports whether a node that fails causes a count, and one has failed about when it last rose.
func (r *recent) failureExplains(kind int) bool {
	return (kind == failed || kind == unconfirmed || kind == inDoubt) && slices.ContainsFunc(r.failures, func(e event) bool {
		return (time.Duration(r.last[kind]-e.At) * time.Millisecond).Abs() < time.Minute
	})
}

// ofFailures names the members that have failed, and describes the last failure.
func (s *state) ofFailures(failures []event) verdict {
	var names []string
	for _, e := range failures {
		names = append(names, e.Name)
	}
	slices.Sort(names)
	last := slices.MaxFunc(failures, func(a, b event) int { return cmp.Compare(a.At, b.At) })
	return verdict{Level: "warn", Title: few(slices.Compact(names)) + " failed", Text: fmt.Sprintf("That was %s: %s.", s.ago(last.At), last.Why)}
}

// ofNodes lists the nodes that are silent or not ready, and the slots without a second copy.
func (s *state) ofNodes(r *recent, members map[string]*member) (list []verdict) {
	exposed, serving := 0, 0
	var unknown []string
	for _, n := range s.Nodes {
		if n.State == "alive" || n.State == "silent" {
			serving++
		}
		switch m := members[n.Name]; {
		case n.State == "silent":
			list = append(list, verdict{Level: "bad", Title: n.Name + " does not answer", Text: "Calls for its keys wait or fail."})
		case n.State != "alive": // a node is not ready while it joins or leaves
		case n.Why != "" || m == nil || m.Health == nil:
			unknown = append(unknown, n.Name)
		default:
			h := m.Health
			exposed += h.Exposed
			if h.NotReady != "" {
				list = append(list, verdict{Level: "bad", Title: n.Name + " is not ready", Text: h.NotReady})
			} else if h.UnreadyAt >= r.since {
				list = append(list, verdict{Level: "warn", Title: n.Name + " was not ready", Text: fmt.Sprintf("That was %s: %s.", s.ago(h.UnreadyAt), h.WasUnready)})
			}
		}
	}
	if exposed > 0 {
		v := verdict{Level: "warn", Title: plural(float64(min(exposed, s.Slots)), "slot") + " without a second copy", Text: "Stop no node until the backups are made."}
		if serving < 2 {
			v.Text = "Only one node serves. If it crashes, all entries are gone. Start another."
			if len(r.failures) > 0 { // otherwise it may be meant to run alone
				v.Level = "bad"
			}
		}
		list = append(list, v)
	}
	if len(unknown) > 0 {
		list = append(list, verdict{Level: "off", Title: "Trouble on " + few(unknown) + " cannot be seen", Text: "A node of an older version, or without a dashboard, does not report it."})
	}
	return list
}

// cacheTroubles say what each count means, the worst first. A count is bad from a part of all calls of a
// cache on, and a warning below that.
var cacheTroubles = []struct {
	kind        int
	badFrom     float64
	noun, title string
	text        string
}{
	{unconfirmed, 0, "delete", "not confirmed", "A node may still serve what was deleted."},
	{inDoubt, 0, "write", "refused in doubt", "A recent deletion could not be ruled out, so new keys may have been refused."},
	{tagsForgotten, 0, "invalidated tag", "forgotten", "They did not fit into memory, so older tagged entries were removed. Every node counts them."},
	{mismatched, 0, "read", "of a mismatched value", "It was written for another version of its type."},
	{notStored, 0, "value", "not stored", "They cannot be encoded, are too large, or have too many tags."},
	{notDecoded, 0.01, "value", "not decoded", "They count as misses. The type or the Codec may have changed."},
	{failed, 0.01, "call", "failed", "The application got an error."},
	{loadFailed, 0.01, "load", "failed", "The loader returned an error, or took too long."},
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
		list = append(list, v)
		badByFailure = badByFailure || v.Level == "bad" && r.failureExplains(t.kind)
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
