package layout

import (
	"cmp"
	"slices"
	"time"
)

const (
	// Trust is how long a listener may rely on a reading of the record, from the start of that read.
	Trust = 3 * time.Second
	// Notice is how long a claim must stand before it comes into force. It is longer than Trust, so
	// every listener has stopped serving the disputed keys by then.
	Notice = Trust + time.Second
	// Renew is how often a listener renews its claim, and reads the record at least.
	Renew = time.Second
	// lapse is how long a claim lasts without that.
	lapse = 10 * time.Second
	// outage is a time between two readings in which the record may have been out of everybody's reach.
	outage = 2 * Renew
)

// Party is one listener. One goroutine uses it.
type Party struct {
	ID     string
	Node   Text
	Layout Layout
	// Purged is the Purge of this listener's claim, once that has removed all old values.
	Purged int64

	known *Record          // the last one that was seen
	seen  time.Time        // when that was
	heard map[string]heard // by the ID of a claim, also this listener's own
}

// heard has the times of this listener, because the clocks of others may be wrong.
type heard struct {
	renewed        int64
	since, changed time.Time
}

// See takes the record that the cluster has, or nil if there is none. It returns that, with what this
// listener remembers better.
func (p *Party) See(found *Record, now time.Time) *Record {
	if p.known = cmp.Or(p.known, found); p.known == nil { // another listener may still be first
		return &Record{Founded: now.UnixNano(), InForce: p.Layout}
	}
	r := &Record{Founded: p.known.Founded, InForce: p.known.InForce, Used: slices.Clone(p.known.Used)}
	if found != nil {
		if found.Founded <= r.Founded { // otherwise it is from a node that has started alone
			r.Founded, r.InForce = found.Founded, found.InForce
		}
		r.Used, r.Announcements = append(r.Used, found.Used...), found.Announcements
	}
	for _, pattern := range r.InForce {
		r.Used = append(r.Used, pattern.Cache)
	}
	slices.Sort(r.Used)
	r.Used, p.known = slices.Compact(r.Used), r
	back := now.Sub(p.seen) > outage // silence was no consent then, so Notice and lapse begin again
	p.seen = now
	all := make(map[string]heard, len(r.Announcements))
	for _, c := range r.Announcements {
		h, ok := p.heard[c.ID]
		if !ok || back {
			h.since = now
		}
		if !ok || h.renewed != c.Renewed || back && c.ID != p.ID { // the own claim stays due for renewal
			h.renewed, h.changed = c.Renewed, now
		}
		all[c.ID] = h
	}
	p.heard = all
	return r
}

// Own returns this listener's claim, or the zero Announcement.
func (p *Party) Own(r *Record) Announcement {
	if i := slices.IndexFunc(r.Announcements, func(c Announcement) bool { return c.ID == p.ID }); i >= 0 {
		return r.Announcements[i]
	}
	return Announcement{}
}

// Opposed reports whether another listener claims other places.
func (p *Party) Opposed(r *Record) bool {
	return slices.ContainsFunc(r.Announcements, func(c Announcement) bool { return !c.Layout.samePlaces(p.Layout) })
}

// Next returns what this listener makes of the record that See has just returned.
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

// Without returns a copy of the record without this listener's claim.
func (p *Party) Without(r *Record) *Record {
	others := slices.DeleteFunc(slices.Clone(r.Announcements), func(c Announcement) bool { return c.ID == p.ID })
	return &Record{Founded: r.Founded, InForce: r.InForce, Used: r.Used, Announcements: others}
}
