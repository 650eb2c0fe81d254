package dashboard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// A node that drops a member knows only that it cannot reach it. The cause shows later.
// The member stays away, a new process has its name, or the same process is back.

// near reports whether two times in milliseconds may belong to one incident.
func near(a, b int64) bool { return (time.Duration(a-b) * time.Millisecond).Abs() < 10*time.Second }

// failureExplains reports whether a node that fails causes a count, and one has failed about when it last rose.
func (r *recent) failureExplains(kind int) bool {
	return (kind == failed || kind == unconfirmed || kind == inDoubt) && slices.ContainsFunc(r.failures, func(e event) bool {
		return (time.Duration(r.last[kind]-e.At) * time.Millisecond).Abs() < time.Minute
	})
}

// hasRecovered reports whether a node's failure explains a count, all nodes serve again, and the count has stopped rising.
func (s *state) hasRecovered(r *recent, kind int) bool {
	return r.failureExplains(kind) && s.serving() == len(s.Nodes) && s.Now-r.last[kind] > (2*step).Milliseconds()
}

// outcome is what has become of a member that another has dropped.
type outcome int

const (
	away      outcome = iota
	replaced          // the cluster has its old size again
	returned          // it is back, and does not say how
	restarted         // a new process has its name
	cutOff            // its process has run all the time
	left              // it came back, and has left in order
	paused
	outcomes
)

// ofFailures tells of the members that were dropped or paused. With bad, those that are away are the
// cause of bad trouble.
func (s *state) ofFailures(r *recent, members map[string]*member, bad bool) (list []verdict) {
	var groups [outcomes][]event
	for _, e := range lastFailures(r.failures, members) {
		if o := s.outcomeOf(e, r, members); o != paused {
			groups[o] = append(groups[o], e)
		}
	}
	for name, m := range s.reporting(members) {
		if m.Health.PausedAt >= r.since {
			groups[paused] = append(groups[paused], event{Name: name, At: m.Health.PausedAt})
		}
	}
	for o, events := range groups {
		if len(events) == 0 {
			continue
		}
		v := s.ofOutcome(outcome(o), events)
		if bad && !v.Past {
			v.Level = "bad"
		}
		list = append(list, v)
	}
	return list
}

// lastFailures returns the last failure of each member, by name. It leaves out what a paused node has
// concluded on waking about a member that ran all the time.
func lastFailures(failures []event, members map[string]*member) (list []event) {
	last := make(map[string]event)
	for _, e := range failures {
		if e.onWaking && ranAt(members[e.Name], e.At) {
			continue
		}
		if e.At >= last[e.Name].At {
			last[e.Name] = e
		}
	}
	for _, name := range slices.Sorted(maps.Keys(last)) {
		list = append(list, last[name])
	}
	return list
}

// ranAt reports whether a member's present process is known to have started before a time, and to have answered after it.
func ranAt(m *member, at int64) bool {
	const slack = 2000 // ms; a failure may be noticed only when the next process runs
	return tellsItsStart(m) && m.Health.Started+slack < at && m.answered.UnixMilli() > at
}

func tellsItsStart(m *member) bool { return m != nil && m.Health != nil && m.Health.Started != 0 }

func (s *state) outcomeOf(e event, r *recent, members map[string]*member) outcome {
	isBack := slices.ContainsFunc(s.Nodes, func(n nodeState) bool {
		return n.Name == e.Name && (n.State == "alive" || n.State == "leaving")
	})
	m := members[e.Name]
	switch {
	case isBack && !tellsItsStart(m):
		return returned
	case isBack && !ranAt(m, e.At):
		return restarted
	case isBack && (m.Health.PausedAt >= e.At || near(m.Health.PausedAt, e.At)):
		return paused
	case isBack:
		return cutOff
	case r.hasLeftSince(e):
		return left
	case e.Members > 0 && s.serving() >= e.Members:
		return replaced
	}
	return away
}

// ofOutcome describes the members with one outcome, and the last of their events.
func (s *state) ofOutcome(o outcome, events []event) verdict {
	var names []string
	for _, e := range events {
		names = append(names, e.Name)
	}
	last := slices.MaxFunc(events, func(a, b event) int { return cmp.Compare(a.At, b.At) })
	who, when := few(names), s.ago(last.At)
	v := verdict{Level: "warn", Past: true}
	switch o {
	case away:
		v.Title, v.Past = who+" failed", false
		v.Text = fmt.Sprintf("Not back yet. Dropped %s: %s.", when, last.Why)
		v.Advice = "Check the process and the network of " + who + ", and restart what has ended."
	case replaced:
		v.Title = who + " failed"
		v.Text = fmt.Sprintf("That was %s. A new node has joined since.", when)
	case returned:
		v.Title = who + " was dropped and came back"
		v.Text = fmt.Sprintf("Contact was lost %s, and the cause is unknown.", when)
	case restarted:
		v.Title = who + " failed and came back"
		v.Text = fmt.Sprintf("The failure was %s.", when)
	case cutOff:
		v.Title = who + " lost contact and came back"
		v.Text = fmt.Sprintf("Contact was lost %s, and no process has ended.", when)
		v.Advice = "If it happens again, check the network between the nodes."
	case left:
		v.Title = who + " was dropped, came back and left"
		v.Text = fmt.Sprintf("Contact was lost %s. The stop after that was in order.", when)
	case paused:
		v.Title = who + " hung and came back"
		v.Text = fmt.Sprintf("The process was paused until %s.", when)
		v.Advice = "If it happens again, raise its processor limit, and do not let it swap."
	}
	return v
}
