package layout

import (
	"cmp"
	"slices"
	"time"
)

const (
	// Trust is how long a listener may rely on its copy of the shared record, counted from the start of the read.
	Trust = 3 * time.Second
	// Notice is how long new patterns must be announced before they come into force. It is longer than Trust, so by
	// then every listener has stopped serving the keys whose cache changes.
	Notice = Trust + time.Second
	// Renew is how often a listener renews the announcement of its patterns. It reads the record at least this often.
	Renew = time.Second
	// lapse is how long a listener's announcement of its patterns stays in the record without being renewed.
	lapse = 10 * time.Second
	// outage is the gap between two reads of the record above which a listener assumes that no listener could
	// reach the record meanwhile.
	outage = 2 * Renew
)

// Party is one Redis listener's state in the agreement on patterns. It is not safe for concurrent use.
type Party struct {
	ID     string
	Node   Text
	Layout Layout
	// Purged is the Announcement.Purge number of this listener's last attempt that removed all stale values.
	Purged int64

	known *Record          // the last record that See was given, merged with the earlier ones
	seen  time.Time        // when See last updated known
	heard map[string]heard // when each Announcement was observed, by its ID; includes this listener's own
}

// heard records when this listener first saw an Announcement, and when it last saw the Announcement renewed. The times come from
// the local clock, because other listeners' clocks may be wrong.
type heard struct {
	renewed        int64
	since, changed time.Time
}

// See takes the record that was read from the cluster, or nil if there is none. It returns that record merged with
// what this listener remembers, so that a lost or newly founded record does not replace the patterns in force.
func (p *Party) See(found *Record, now time.Time) *Record {
	// Propose a first record, but do not remember it, because another listener may still write its own first.
	if p.known = cmp.Or(p.known, found); p.known == nil {
		return &Record{Founded: now.UnixNano(), InForce: p.Layout}
	}
	r := &Record{Founded: p.known.Founded, InForce: p.known.InForce, Used: slices.Clone(p.known.Used)}
	if found != nil {
		if found.Founded <= r.Founded { // a younger record comes from a node that started alone
			r.Founded, r.InForce = found.Founded, found.InForce
		}
		r.Used, r.Announcements = append(r.Used, found.Used...), found.Announcements
	}
	for _, pattern := range r.InForce {
		r.Used = append(r.Used, pattern.Cache)
	}
	slices.Sort(r.Used)
	r.Used, p.known = slices.Compact(r.Used), r
	// During an outage nobody could oppose or renew an announcement, so the Notice and lapse timers restart.
	back := now.Sub(p.seen) > outage
	p.seen = now
	all := make(map[string]heard, len(r.Announcements))
	for _, c := range r.Announcements {
		h, ok := p.heard[c.ID]
		if !ok || back {
			h.since = now
		}
		// An outage does not restart the timer of this listener's own announcement, which stays due for renewal.
		if !ok || h.renewed != c.Renewed || back && c.ID != p.ID {
			h.renewed, h.changed = c.Renewed, now
		}
		all[c.ID] = h
	}
	p.heard = all
	return r
}

// Own returns this listener's announcement in the record, or the zero Announcement.
func (p *Party) Own(r *Record) Announcement {
	if i := slices.IndexFunc(r.Announcements, func(c Announcement) bool { return c.ID == p.ID }); i >= 0 {
		return r.Announcements[i]
	}
	return Announcement{}
}

// Opposed reports whether another listener has announced patterns that route keys differently from this listener's.
func (p *Party) Opposed(r *Record) bool {
	return slices.ContainsFunc(r.Announcements, func(c Announcement) bool { return !c.Layout.samePlaces(p.Layout) })
}

// Next returns the record that this listener should write. It drops expired announcements, adds or renews this
// listener's own, and puts its patterns into force when that is allowed. r must be the latest result of See.
func (p *Party) Next(r *Record, now time.Time) *Record {
	own, next := p.Own(r), p.Without(r)
	next.Announcements = slices.DeleteFunc(next.Announcements, func(c Announcement) bool { return now.Sub(p.heard[c.ID].changed) > lapse })
	differs := slices.ContainsFunc(next.Announcements, func(c Announcement) bool { return !slices.Equal(c.Layout, p.Layout) })
	aged := own.ID != "" && now.Sub(p.heard[p.ID].since) >= Notice
	switch {
	case !aged || p.Opposed(next) || slices.ContainsFunc(next.Announcements, func(c Announcement) bool { return c.Purge != 0 }):
		own.Purge = 0
	case r.InForce.samePlaces(p.Layout):
		if own.Purge = 0; !differs {
			next.InForce = p.Layout
		}
	case own.Purge == 0:
		own.Purge = p.Purged + 1
	case own.Purge == p.Purged:
		next.InForce, own.Purge = p.Layout, 0
	}
	if differs || !slices.Equal(next.InForce, p.Layout) {
		if own.ID == "" || now.Sub(p.heard[p.ID].changed) >= Renew {
			own.Renewed = now.UnixMilli()
		}
		own.ID, own.Node, own.Layout = p.ID, p.Node, p.Layout
		i, _ := slices.BinarySearchFunc(next.Announcements, own, compareAnnouncements)
		next.Announcements = slices.Insert(next.Announcements, i, own)
	}
	return next
}

func compareAnnouncements(a, b Announcement) int {
	return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.ID, b.ID))
}

// Without returns a copy of the record without this listener's announcement.
func (p *Party) Without(r *Record) *Record {
	others := slices.DeleteFunc(slices.Clone(r.Announcements), func(c Announcement) bool { return c.ID == p.ID })
	return &Record{Founded: r.Founded, InForce: r.InForce, Used: r.Used, Announcements: others}
}
