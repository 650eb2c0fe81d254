package dashboard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// A full node evicts. That is normal for a cache of pages. A protected cache, which has a reserve or
// KeepDeleted, holds sessions or the like, so an eviction from it is trouble.

const raiseMemory = "Raise -memory (Config.Memory)"

// isFull reports whether a node is so full that new entries are likely to evict others.
func (f *figures) isFull() bool { return f.Budget > 0 && f.Bytes >= f.Budget/10*9 }

// largestFirst returns the names of caches by their counts, and the sum of these.
func largestFirst(counts map[string]int) (names []string, sum int) {
	names = slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	for i, name := range names {
		sum += counts[name]
		names[i] = cmp.Or(name, otherCaches)
	}
	return names, sum
}

// ofEvictions tells of the evictions from protected caches. They are present while their node is still full.
func (s *state) ofEvictions(r *recent, members map[string]*member) []verdict {
	evictions := make(map[string]int)
	var protectedBytes, otherBytes int64
	for name, c := range r.caches {
		if c.lostByEviction() > 0 {
			evictions[name] = int(c.lostByEviction())
			protectedBytes += c.Bytes
		} else {
			otherBytes += c.Bytes
		}
	}
	if len(evictions) == 0 {
		return nil
	}
	caches, sum := largestFirst(evictions)
	last := cmp.Or(r.last[evictedProtected], r.last[evicted]) // an older member has only the second
	v := verdict{Level: "bad", Title: plural(float64(sum), "eviction") + " from " + few(caches), Past: s.isPast(last)}
	var nodes []string
	for name, m := range s.reporting(members) {
		if hasEvicted(m.Health, evictions) {
			nodes = append(nodes, name)
			v.Past = v.Past && !m.isFull()
		}
	}
	where := ""
	if len(nodes) > 0 {
		where = " on " + few(nodes)
	}
	v.Text = fmt.Sprintf("Memory ran out%s, last %s. If these entries are sessions, users were logged out. Each copy counts.", where, s.ago(last))
	v.Advice = raiseMemory + where + "."
	if otherBytes > protectedBytes/4 {
		v.Advice += " Or raise the reserve of " + few(caches) + " (reserve= in -redis-cache, Options.Reserve), because other caches use the memory too."
	}
	return []verdict{v}
}

// hasEvicted reports whether a node has evicted from one of the caches.
func hasEvicted(h *health, caches map[string]int) bool {
	for name, c := range h.Caches {
		if c.Counts[evicted] > 0 && caches[printable(name)] > 0 {
			return true
		}
	}
	return false
}

// gap has the copies that full nodes lack.
type gap struct {
	nodes  []string
	caches map[string]int
}

// gapOf adds up the missing copies of the caches for which wanted is true.
func (s *state) gapOf(members map[string]*member, wanted func(cache string) bool) gap {
	g := gap{caches: make(map[string]int)}
	for node, m := range s.reporting(members) {
		for name, c := range m.Health.Caches {
			name = printable(name)
			if c.CopiesMissing > 0 && wanted(name) {
				g.caches[name] += c.CopiesMissing
				g.nodes = append(g.nodes, node)
			}
		}
	}
	g.nodes = slices.Compact(g.nodes)
	return g
}

func (g gap) String() string {
	caches, sum := largestFirst(g.caches)
	entries := number(sum) + " entries"
	if sum == 1 {
		entries = "1 entry"
	}
	return fmt.Sprintf("%s had no room for a copy of about %s of %s.", few(g.nodes), entries, few(caches))
}

// ofCopies tells of the protected caches that a crash would take entries from, or may have.
func (s *state) ofCopies(r *recent, members map[string]*member) (list []verdict) {
	if g := s.gapOf(members, r.isProtected); len(g.nodes) > 0 {
		caches, missing := largestFirst(g.caches)
		text := g.String()
		if evictions := r.total(evictedProtected); evictions > 0 && evictions != uint64(missing) {
			text += " That is what is missing now, while the evictions are those of the last 15 minutes."
		}
		list = append(list, verdict{
			Level: "bad", Title: "A crash could lose entries of " + few(caches), Text: text,
			Advice: raiseMemory + " on " + few(g.nodes) + ". Until then, stop no other node.",
		})
	}
	var last event
	for _, e := range r.failures {
		if len(e.Lacked) > 0 && e.At > last.At {
			last = e
		}
	}
	if last.At > 0 {
		list = append(list, verdict{
			Level: "bad", Title: "Entries of " + printable(few(last.Lacked)) + " may be lost", Past: s.isPast(last.At),
			Text: fmt.Sprintf("%s was dropped %s, while a full node lacked copies.", last.Name, s.ago(last.At)),
		})
	}
	return list
}

func (r *recent) isProtected(cache string) bool { return r.caches[cache].Protected }

// safetyOfCopies corrects the verdict that all slots have their backups, if single entries do not.
func (s *state) safetyOfCopies(r *recent, members map[string]*member) verdict {
	if g := s.gapOf(members, func(string) bool { return true }); len(g.nodes) > 0 {
		v := verdict{Level: "off", Title: "Not every entry has its backups", Text: g.String() + " A crash of the nodes that hold them would lose them."}
		if len(s.gapOf(members, r.isProtected).nodes) > 0 { // ofCopies gives the number
			caches, _ := largestFirst(g.caches)
			v.Level = "bad"
			v.Text = "No node may crash now, because that could lose entries of " + few(caches) + "."
		}
		return v
	}
	allCount := !slices.ContainsFunc(s.Nodes, func(n nodeState) bool {
		m := members[n.Name]
		return n.State == "alive" && m != nil && !m.countsCopies()
	})
	for _, n := range s.Nodes {
		if m := members[n.Name]; n.State == "alive" && m != nil && m.mayLackCopies(allCount) {
			return verdict{Level: "off", Title: n.Name + " may lack copies", Text: unknownBackups}
		}
	}
	return s.Safety
}

func (m *member) countsCopies() bool { return m.Health != nil && m.Health.CountsCopies }

// mayLackCopies reports whether a member shows signs of missing copies that it cannot count. To count those that
// it had no room for when slots moved, it needs the counts of all other members.
func (m *member) mayLackCopies(allCount bool) bool {
	if allCount {
		return false
	}
	hasUncountedEvictions := m.Health != nil && !m.Health.CountsCopies && m.Health.Last[evicted] != 0
	return m.isFull() || hasUncountedEvictions
}
