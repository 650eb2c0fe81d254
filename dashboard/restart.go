package dashboard

import (
	"fmt"
	"slices"
	"strings"
)

// unusedFile says why a node serves without the entries of its data folder.
type unusedFile struct {
	Cause string `json:"cause"`
	Why   string `json:"why"`
	Aside string `json:"aside,omitempty"` // the name of the file, if the folder still has it
}

// unreadable has the advice for the causes with which -data-override cannot read the file either.
var unreadable = map[string]string{
	"damaged": "-data-override cannot read a damaged file. Check the disk of %s.",
	"newer":   "-data-override cannot help, because only the later version can read the file of %s.",
	"unsaved": "-data-override cannot read a file that was not completed. Give %s enough disk space, and time to save at a stop.",
}

const foreignRemedy = "First give %s the secret and the cluster's name with which the file was written. " +
	"A file from before the first secret needs only the override."

// canOverride reports whether -data-override could still bring entries back.
func (u *unusedFile) canOverride() bool { return u.Aside != "" && unreadable[u.Cause] == "" }

// unrestored is a node that has started without its saved entries.
type unrestored struct {
	*unusedFile
	node    string
	started int64
}

// ofFiles tells of the nodes that have started without their saved entries. That is present trouble for
// 15 minutes. Afterwards it is shown only while a file could still be used.
func (s *state) ofFiles(r *recent, members map[string]*member) []verdict {
	var list []unrestored
	var restorers []string
	past := true
	for name, m := range s.reporting(members) {
		h := m.Health
		switch {
		case h.Unused == nil && h.Restored:
			restorers = append(restorers, name)
		case h.Unused == nil:
		case h.Started >= r.since || h.Unused.canOverride():
			list = append(list, unrestored{h.Unused, name, h.Started})
			past = past && h.Started < r.since
		}
	}
	if len(list) == 0 {
		return nil
	}
	v := verdict{Level: "bad", Title: "Saved entries were not restored on " + namesOf(list), Past: past}
	for _, same := range groupBy(list, func(u unrestored) string { return u.Cause + u.Why }) {
		first := same[0]
		v.Text += fmt.Sprintf("%s started %s without them (%s): %s. ",
			namesOf(same), s.ago(first.started), printable(first.Cause), printable(s.inRetrospect(first.Why)))
	}
	switch {
	case len(restorers) > 0:
		v.Text += "Entries were restored on " + few(restorers) + ", so the backups may have had every one. If not, users may have been logged out."
	case len(list) < len(s.Nodes):
		v.Text += "Entries that no other node has are missing, so users may have been logged out."
	default:
		v.Text += "If they are sessions, users were logged out."
	}
	v.Advice = adviceFor(list, len(list) == len(s.Nodes))
	if past {
		v.Level = "warn"
	}
	return []verdict{v}
}

// adviceFor says what helps with each cause. all is true if no node has restored its entries.
func adviceFor(list []unrestored, all bool) string {
	var steps, restarts []string
	for _, same := range groupBy(list, func(u unrestored) string { return u.Cause }) {
		cause := same[0].Cause
		isKept := slices.ContainsFunc(same, unrestored.canOverride)
		switch {
		case unreadable[cause] != "":
			steps = append(steps, fmt.Sprintf(unreadable[cause], namesOf(same)))
		case !isKept:
			steps = append(steps, "No file is kept on "+namesOf(same)+". Remove the cause before the next stop.")
		case cause == "foreign":
			steps = append(steps, fmt.Sprintf(foreignRemedy, namesOf(same)))
		}
	}
	for _, u := range list {
		if u.canOverride() {
			restarts = append(restarts, u.node+" with -data-override "+printable(u.Aside))
		}
	}
	if len(restarts) > 0 {
		when := "If entries are missing"
		if all {
			when = "To get the entries back"
		}
		steps = append(steps, when+", stop all nodes and start them again, "+strings.Join(restarts, ", and ")+
			". Newer entries stay. Deletions since the stop, such as logouts, may be undone.")
	}
	return strings.Join(steps, " ")
}

// inRetrospect rewords a cause that names the nodes that were missing at the start, because these may have come since.
func (s *state) inRetrospect(why string) string {
	_, names, found := strings.Cut(why, "have not come: ")
	if !found {
		return why
	}
	why = names + " had not come when the wait ended"
	came := slices.DeleteFunc(strings.Split(names, ", "), func(name string) bool {
		return !slices.ContainsFunc(s.Nodes, func(n nodeState) bool { return n.Name == name && n.State != "failed" })
	})
	if len(came) > 0 {
		why += ". " + few(came) + " joined later"
	}
	return why
}

// groupBy puts the nodes with the same key together, and keeps their order.
func groupBy(list []unrestored, key func(unrestored) string) (groups [][]unrestored) {
	for _, u := range list {
		i := slices.IndexFunc(groups, func(g []unrestored) bool { return key(g[0]) == key(u) })
		if i < 0 {
			i = len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], u)
	}
	return groups
}

func namesOf(list []unrestored) string {
	var names []string
	for _, u := range list {
		names = append(names, u.node)
	}
	return few(names)
}

// ofLateFiles tells of the nodes whose files are still expected, while the others serve with their own.
func (s *state) ofLateFiles(members map[string]*member) []verdict {
	var late []string
	for _, m := range s.reporting(members) {
		late = append(late, m.Health.FilesMissing...)
	}
	if len(late) == 0 {
		return nil
	}
	slices.Sort(late)
	who := printable(few(slices.Compact(late)))
	return []verdict{{
		Level: "bad", Title: "The saved entries of " + who + " are still missing",
		Text: "Until they are merged, entries that no other node has are misses. " +
			"In a cache with KeepDeleted (keep-deleted), new keys in their slots may be refused.",
		Advice: "Start " + who + " with the same -data-dir as before the stop, or check -join and the network.",
	}}
}
