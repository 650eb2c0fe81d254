package dashboard

import (
	"errors"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/words"
)

// history is the part of a report about the last 15 minutes. Nodes of older versions send none. Times
// are Unix times in milliseconds, and 0 for never.
//
// This version needs it for the table of caches. The rest is for dashboards up to v0.4.0, which judge all members from it.
type history struct {
	Run     int64        `json:"run"`     // tells the processes of one name apart
	Started int64        `json:"started"` // when the node began to count
	Caches  rows         `json:"caches"`
	Last    [kinds]int64 `json:"last"` // when each count last rose

	SlotsLost uint64 `json:"slots_lost"`
	LostAt    int64  `json:"lost_at"`
	// Exposed are the slots that should have a second copy now, and have none.
	Exposed int `json:"exposed"`

	NotReady   string `json:"not_ready"`   // why, now
	WasUnready string `json:"was_unready"` // why, at UnreadyAt
	UnreadyAt  int64  `json:"unready_at"`

	Failures []event `json:"failures"` // the members that this node has lost, the last one first

	// Members of v0.3.0 and earlier send none of these.
	CountsCopies bool        `json:"counts_copies,omitempty"` // the rows of Caches have CopiesMissing
	PausedAt     int64       `json:"paused_at,omitempty"`     // when the last pause of the process was over
	Unused       *unusedFile `json:"unused,omitempty"`
	Restored     bool        `json:"restored,omitempty"`      // the node has got entries from its file
	FilesMissing []string    `json:"files_missing,omitempty"` // see cluster.Stats
	Goodbyes     []event     `json:"goodbyes,omitempty"`      // the members that have left in order
}

// unusedFile says why a node serves without the entries of its data folder.
type unusedFile struct {
	Cause string `json:"cause"`
	Why   string `json:"why"`
	Aside string `json:"aside,omitempty"` // the name of the file, if the folder still has it
}

const maxFailures = 10

// readiness keeps when a node was last not ready. The recorder's lock guards it.
type readiness struct {
	reached bool // the node was ready once: waiting for members at the start is no trouble afterwards
	why     string
	at      time.Time
}

func (r *readiness) note(now time.Time, err error) {
	switch {
	case err == nil:
		r.reached = true
	case r.reached && !errors.Is(err, cluster.ErrClosed):
		r.why, r.at = err.Error(), now
	}
}

// observe reads the node's counters and its readiness, and notes them.
func (d *dashboard) observe() (s cluster.Stats, notReady error) {
	r := &d.recorder
	r.mu.Lock() // first, or an older reading could follow a newer one
	defer r.mu.Unlock()
	s, notReady = d.node.Stats(), d.node.Ready()
	now := time.Now()
	r.tally.note(now, &s)
	r.readiness.note(now, notReady)
	return s, notReady
}

// history puts together what observe has noted. The caller holds mu.
func (r *recorder) history(s *cluster.Stats, notReady error) *history {
	t := &r.tally
	h := &history{
		Run: t.started.UnixMicro(), Started: millis(t.started), LostAt: millis(t.lostAt),
		WasUnready: r.readiness.why, UnreadyAt: millis(r.readiness.at),
		CountsCopies: true, PausedAt: millis(t.pausedAt),
		Restored: s.Restored > 0, FilesMissing: s.FilesMissing,
	}
	if s.RestoreFailed {
		h.Unused = &unusedFile{Cause: s.NotRestored, Why: s.NotRestoredWhy, Aside: s.FileAside}
	}
	h.Caches, h.SlotsLost = t.sum(s)
	for kind, at := range t.last {
		h.Last[kind] = millis(at)
	}
	if s.BackupsWanted > 0 {
		h.Exposed = s.SlotsWithoutBackup
	}
	if notReady != nil {
		h.NotReady = notReady.Error()
	}
	for _, e := range slices.Backward(r.events) {
		if e.Kind == cluster.MemberFailed.String() && len(h.Failures) < maxFailures {
			h.Failures = append(h.Failures, e)
		}
		if e.Kind == cluster.MemberLeft.String() && time.Since(time.UnixMilli(e.At)) < kept {
			h.Goodbyes = append(h.Goodbyes, e)
		}
	}
	return h
}

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

// shift moves the times that this version reads to a clock that is ahead by some milliseconds.
func (h *history) shift(by int64) {
	times := []*int64{&h.Started}
	for kind := range h.Last {
		times = append(times, &h.Last[kind])
	}
	for _, t := range times {
		if *t != 0 {
			*t += by
		}
	}
}

// maxEarlier is how many earlier processes of a member are remembered.
const maxEarlier = 8

// keepEarlier keeps what a member has said before it was restarted, when its new report comes.
func (m *member) keepEarlier(next *history) {
	if m.Health != nil && (next == nil || next.Run != m.Health.Run) {
		m.earlier = append(m.earlier, m.Health)
		m.earlier = m.earlier[max(0, len(m.earlier)-maxEarlier):]
	}
}

// recent is what all nodes have counted in the last 15 minutes, also those that are gone.
type recent struct {
	since  int64 // the start of these minutes
	caches rows
}

// gather adds up the reports. Only the members that are here still hold entries.
func gather(now time.Time, members map[string]*member, here []*member) *recent {
	r := &recent{since: now.Add(-kept).UnixMilli(), caches: make(rows)}
	for _, m := range members {
		for _, h := range m.earlier {
			r.add(h, false)
		}
		if m.Health != nil {
			r.add(m.Health, slices.Contains(here, m))
		}
	}
	r.caches = r.caches.trim()
	return r
}

// add leaves out every count that last rose more than 15 minutes ago: the report may be an old one.
func (r *recent) add(h *history, here bool) {
	for name, c := range h.Caches {
		for kind, at := range h.Last {
			if at < r.since {
				c.Counts[kind] = 0
			}
		}
		if !here {
			c.Entries, c.Bytes, c.CopiesMissing = 0, 0, 0
			c.LostField, c.Fill, c.HasVerify = "", fullness{}, false
		}
		if c != (row{Protected: c.Protected, HasLoader: c.HasLoader, Local: c.Local}) { // a program may open caches that nobody uses
			r.caches.add(words.Printable(name), c)
		}
	}
}

// total returns a count of all caches.
func (r *recent) total(kind int) (sum uint64) {
	for _, c := range r.caches {
		sum += c.Counts[kind]
	}
	return sum
}
