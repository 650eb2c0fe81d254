package dashboard

import (
	"fmt"
	"strings"
)

// unusedFile says why a node serves without the entries of its data folder.
type unusedFile struct {
	Cause string `json:"cause"`
	Why   string `json:"why"`
	Aside string `json:"aside,omitempty"` // the name of the file, if the folder still has it
}

// ofFiles tells of the nodes that have started without their saved entries. That is present trouble for
// 15 minutes. Afterwards it is shown only while a file could still be used.
func (s *state) ofFiles(r *recent, members map[string]*member) []verdict {
	var nodes, restarts []string
	var first *health
	past := true
	for name, m := range s.reporting(members) {
		h := m.Health
		if h.Unused == nil || h.Started < r.since && h.Unused.Aside == "" {
			continue
		}
		nodes = append(nodes, name)
		past = past && h.Started < r.since
		if first == nil {
			first = h
		}
		if h.Unused.Aside != "" {
			restarts = append(restarts, name+" with -data-override "+printable(h.Unused.Aside))
		}
	}
	if first == nil {
		return nil
	}
	v := verdict{Level: "bad", Title: "Saved entries were not restored on " + few(nodes), Past: past}
	v.Text = fmt.Sprintf("%s started %s without them (%s): %s. If they are sessions, users were logged out.",
		nodes[0], s.ago(first.Started), printable(first.Unused.Cause), printable(first.Unused.Why))
	v.Advice = "There is no way back, because no file is kept. Remove the cause before the next stop."
	if len(restarts) > 0 {
		v.Advice = "To get them back, stop all nodes and start them again, " + strings.Join(restarts, ", and ") +
			". Newer entries stay. Deletions since the stop, such as logouts, may be undone."
	}
	if past {
		v.Level = "warn"
	}
	return []verdict{v}
}
