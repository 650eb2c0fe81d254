package members

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ends"
	"github.com/peercache/peercache/internal/protocol"
)

// A missing member may be behind a network partition, paused, or late with its snapshot. In each case it comes back with
// old copies, so the other members keep the same records for the merge: tombstones, expired entries and ended sessions.

// keepForMissing turns on or off the keeping of the records that a merge with a missing member needs. Call it with mu
// held, before the slots get the table without that member.
func (m *Members) keepForMissing(missing bool) {
	m.cfg.Store.KeepDeletions(missing)
	m.cfg.Store.KeepExpired(missing)
	m.cfg.Ends.Keep(missing || !m.Seated()) // a starting node does not know yet whether a member is missing
}

// NoteEnd records that the sessions with a tag are being ended. Call it before listing their keys, so that each session that
// a merge brings is either listed or deleted by that merge. It returns false if the caller has another routing table,
// because its listing may then miss members.
func (m *Members) NoteEnd(x *codec.ListTagged) bool {
	if m.View().Table.MembersDigest != x.Digest {
		return false
	}
	m.cfg.Ends.Note(*x.End)
	if x.OrNone {
		untagged := *x.End
		untagged.Tag = ends.Untagged(x.Cache)
		m.cfg.Ends.Note(untagged)
	}
	if m.cfg.Slots.Served() >= m.View().Owned {
		m.trimEnds()
	}
	return true
}

func (m *Members) trimEnds() {
	count := m.cfg.Ends.Trim(func(version uint64) {
		for num := range cache.Slots {
			m.cfg.Slots.Visit(num, func(s *protocol.Slot, _ *protocol.Out) { s.ForgetEnds(version) })
		}
	})
	if count > 0 {
		m.cfg.Log.Warn("cluster: too many sessions were ended while a member is missing: older entries that only it has will be dropped",
			"forgotten", count, "limit", ends.Room)
	}
}
