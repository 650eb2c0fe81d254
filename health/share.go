package health

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/base/words"
)

// Each node sends its report to every member when the report changes. When two members meet, they also swap the reports
// of all other runs that they know. So an incident outlives the process that saw it, as long as any member runs.
//
// A member that has not called Watch yet refuses reports. When it calls Watch, it starts the exchange with every member.

const (
	shareService   = "peercache/health/share"
	verdictService = "peercache/health/verdict"

	askFor     = 700 * time.Millisecond
	askAtOnce  = 32
	maxReports = 1024
	maxMessage = 256 << 10 // bytes
)

// message is a request of shareService, and its answer. It may only gain fields.
type message struct {
	Own      report   `json:"own"`
	Greeting bool     `json:"greeting,omitempty"` // first contact: the message includes Others, and the answer must too
	Others   []report `json:"others,omitempty"`
}

// contact is what this node has exchanged with a member.
type contact struct {
	name    string // the member's name for Ask; empty unless the member is alive
	run     uint64 // the member's report.Run, or 0 until it has sent a report
	greeted bool
	version uint64 // the latest version of this node's report that the member has accepted or refused
}

// contactOf returns the contact for a member, and creates it if needed. The caller holds mu.
func (m *Monitor) contactOf(member string) *contact {
	if m.contacts[member] == nil {
		m.contacts[member] = new(contact)
	}
	return m.contacts[member]
}

// isRunning reports whether a report is from a present member. mu is held.
func (m *Monitor) isRunning(r *report) bool {
	c := m.contacts[r.Node]
	return c != nil && c.run == r.Run
}

// updateContacts makes the contacts match the current members. The caller holds mu.
func (m *Monitor) updateContacts(members []cluster.Member, event cluster.Event) {
	if event.Kind == cluster.MemberLeft || event.Kind == cluster.MemberFailed { // a new process may already use the member's name
		delete(m.contacts, words.Printable(event.Name))
	}
	present := make(map[string]*contact, len(members))
	for _, member := range members {
		if member.Self {
			continue
		}
		key := words.Printable(member.Name)
		c := m.contactOf(key)
		c.name = ""
		if member.State == "alive" {
			c.name = member.Name
		}
		// The failed member's last report may have reached only some members, so exchange all reports again.
		if event.Kind == cluster.MemberFailed {
			c.greeted = false
		}
		present[key] = c
	}
	m.contacts = present
}

// share sends this node's report to the members that lack it. If a member does not answer, the next call tries it again.
func (m *Monitor) share(ctx context.Context) {
	var due []func()
	m.mu.Lock()
	for _, c := range m.contacts {
		c.greeted = c.greeted || m.parts.Config.Client // a client does not collect the members' reports
		if c.name != "" && (!c.greeted || c.version < m.own.Version) {
			member, greeting := c.name, !c.greeted
			due = append(due, func() { m.shareWith(ctx, c, member, greeting) })
		}
	}
	m.mu.Unlock()
	tasks.EachIndex(len(due), askAtOnce, func(i int) { due[i]() })
}

func (m *Monitor) shareWith(ctx context.Context, c *contact, member string, greeting bool) {
	ctx, cancel := context.WithTimeout(ctx, askFor)
	defer cancel()
	request, version := m.encode(greeting)
	answer, err := m.parts.Asks.Ask(ctx, member, shareService, string(request))
	if errors.Is(err, cluster.ErrUnavailable) || errors.Is(err, cluster.ErrOverloaded) || ctx.Err() != nil {
		return
	}
	if err == nil && !m.parts.Config.Client {
		_, _ = m.receive(answer) // if that fails, the member counts as unseen
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	c.greeted = c.greeted || greeting
	c.version = max(c.version, version)
}

func (m *Monitor) onShare(_ context.Context, request string) ([]byte, error) {
	greeting, err := m.receive([]byte(request))
	if err != nil {
		return nil, err
	}
	answer, _ := m.encode(greeting)
	return answer, nil
}

// encode returns a message, and the version of this node's report in it. If it is too long, the oldest runs are left out.
func (m *Monitor) encode(greeting bool) (encoded []byte, version uint64) {
	m.mu.Lock()
	now := time.Now()
	aged := func(r report) report {
		r.Age = now.Sub(r.started)
		return r
	}
	out := message{Own: aged(m.own.report), Greeting: greeting}
	for _, r := range m.reports {
		if greeting && r.isOfUse(now) {
			out.Others = append(out.Others, aged(*r))
		}
	}
	m.mu.Unlock()
	slices.SortFunc(out.Others, func(a, b report) int { return b.started.Compare(a.started) })
	limit := min(maxMessage, m.parts.Gate.MaxValue())
	for {
		encoded, _ = json.Marshal(out) // cannot fail for these field types
		switch {
		case len(encoded) > limit && len(out.Others) > 0:
			out.Others = out.Others[:len(out.Others)/2]
		case len(encoded) > limit && len(out.Own.Findings) > 0:
			out.Own.Findings = out.Own.Findings[:len(out.Own.Findings)/2]
		default:
			return encoded, out.Own.Version
		}
	}
}

func (m *Monitor) receive(encoded []byte) (greeting bool, err error) {
	var in message
	if err := json.Unmarshal(encoded, &in); err != nil {
		return false, fmt.Errorf("health: a report is not as expected: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !in.Own.Client {
		m.contactOf(words.Printable(in.Own.Node)).run = in.Own.Run
	}
	for _, r := range append(in.Others, in.Own) {
		m.keep(&r)
	}
	return in.Greeting, nil
}

// keep stores a report unless a newer one is known. mu is held.
func (m *Monitor) keep(r *report) {
	if known := m.reports[r.Run]; r.Run == m.own.Run || known != nil && known.Version >= r.Version {
		return
	}
	r.Node, r.started = words.Printable(r.Node), time.Now().Add(-r.Age)
	for i := range r.Findings {
		r.Findings[i].clean()
	}
	m.reports[r.Run] = r
	if len(m.reports) <= maxReports {
		return
	}
	if ended := slices.DeleteFunc(slices.Collect(maps.Values(m.reports)), m.isRunning); len(ended) > 0 {
		oldest := slices.MinFunc(ended, func(a, b *report) int { return a.started.Compare(b.started) })
		delete(m.reports, oldest.Run)
	}
}

func (m *Monitor) onVerdict(ctx context.Context, _ string) ([]byte, error) {
	return json.Marshal(m.Verdict(ctx))
}

// with returns v plus the conditions that only other has, sorted by urgency.
func (v Verdict) with(other Verdict) Verdict {
	for _, c := range other.Conditions {
		if !hasCondition(v.Conditions, c.Name) {
			v.Conditions = append(v.Conditions, c)
		}
	}
	slices.SortStableFunc(v.Conditions, func(a, b Condition) int { return a.Level.rank() - b.Level.rank() })
	if len(v.Conditions) > 0 {
		v.Level = v.Conditions[0].Level
	}
	return v
}

// askForVerdict asks up to three random members for the verdict. If none answers, it returns one of level Unknown.
func (m *Monitor) askForVerdict(ctx context.Context) Verdict {
	const tries = 3
	members := slices.DeleteFunc(m.node.Members(), func(member cluster.Member) bool { return member.State != "alive" })
	for _, i := range rand.Perm(len(members))[:min(len(members), tries)] {
		ctx, cancel := context.WithTimeout(ctx, askFor)
		answer, err := m.parts.Asks.Ask(ctx, members[i].Name, verdictService, "")
		cancel()
		var v Verdict
		if err == nil && json.Unmarshal(answer, &v) == nil {
			return v
		}
	}
	return unseenVerdict()
}

func unseenVerdict() Verdict {
	r := memberUnseen.rule()
	unseen := Condition{Name: string(r.name), Level: r.level, Title: "Trouble on the members cannot be seen", Evidence: r.means, Next: r.next}
	return Verdict{Level: r.level, Conditions: []Condition{unseen}, Earlier: []Condition{}}
}
