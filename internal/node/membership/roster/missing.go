package roster

import (
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// Missing lists the members that may come back without having seen recent deletes and clears. While there are any,
// the store keeps more tombstones (cache.Store.KeepDeletions). Members exchange their lists, so that nodes which
// join later keep them too.
//
// A node that some member's Config.Join names, and that was never found, counts as missing too, because the cluster may
// have started without it. That member announces this in Record.Seeks.
//
// Invariants: tombstones are kept while List is not empty. No admitted member is missing. MayReturn lists no member of the
// table, because writers wait for the leases of those that it lists to expire.
type Missing struct {
	members *Directory

	seeks          bool                        // this node's Join names a member that was never found
	reported       map[protocol.Member]Absence // the members that other nodes have reported as missing
	forgetAt       time.Duration               // when the extra tombstones need not be kept any more
	keepsDeletions bool
}

const (
	// MissingFor is how long the cluster keeps its tombstones for a lost member, so that the member's return undoes no
	// delete. Gossip looks for the member for just as long.
	MissingFor = 24 * time.Hour
	// RememberAfter is how long tombstones are still kept once no member is missing any more, so that all members have time
	// to merge their entries.
	RememberAfter = time.Minute
	// seekFor is how long after its start a node waits before it announces that an entry of its Config.Join leads to no
	// member. Most nodes have found all members by then.
	seekFor = 10 * time.Second
	// MaxMissing limits the list of missing members that nodes exchange.
	MaxMissing = 1024
)

// Absence is a lost member for which the cluster keeps its tombstones.
type Absence struct {
	Record
	Until time.Duration // when the member stops counting as missing, on this node's clock
}

// missingUntil returns until when tombstones are kept for a member that is gone, or 0 if it needs none.
func (g *departed) missingUntil() time.Duration {
	if g.neverReturns() || g.replaced || g.State < Active {
		return 0
	}
	return g.at + MissingFor
}

// List returns the members that are missing, according to this node or to the reports of others.
func (m *Missing) List(now time.Duration) []Absence {
	list := slices.Collect(maps.Values(m.reported))
	for _, g := range m.members.gone {
		list = append(list, Absence{g.Record, g.missingUntil()})
	}
	list = slices.DeleteFunc(list, func(a Absence) bool { return now >= a.Until })
	return list[:min(len(list), MaxMissing)]
}

// MayReturn returns the missing members whose processes may still run, for protocol.Table.MayReturn.
func (m *Missing) MayReturn(now time.Duration) (list []protocol.Member) {
	for _, a := range m.List(now) {
		// The table of a joining node may have members that it has not admitted, and that others report as missing.
		isMember := slices.Contains(m.members.table.Members, a.ID)
		if !isMember && !m.members.AnswersNoMore(a.ID) {
			list = append(list, a.ID)
		}
	}
	return list
}

// Any reports whether a member may come back that has not heard of all deletions.
func (m *Missing) Any(now time.Duration) bool {
	mayLack := func(o *other) bool { return o.merge == mergeDue && !o.isAdmitted() || o.Seeks }
	return m.members.anyOther(mayLack) || m.seeks || len(m.List(now)) > 0
}

func (m *Missing) update(now time.Duration) {
	if m.Any(now) {
		m.forgetAt = now + RememberAfter
	}
	m.keepsDeletions = now < m.forgetAt
}

// Adopt merges another node's list of missing members. It skips the members that this node knows itself.
func (m *Missing) Adopt(now time.Duration, list []Absence) {
	maps.DeleteFunc(m.reported, func(_ protocol.Member, a Absence) bool { return now >= a.Until })
	for _, a := range list {
		known := a.ID == m.members.self.ID || m.members.others[a.ID] != nil || m.members.gone[a.ID] != nil || m.members.runsAgain(&a.Record)
		if known || len(m.reported) >= MaxMissing {
			continue
		}
		a.Until = max(min(a.Until, now+MissingFor), m.reported[a.ID].Until)
		m.reported[a.ID] = a
	}
	m.update(now)
}

// found removes a member that is present from the reported missing ones, and also any earlier process that it replaces.
func (m *Missing) found(rec *Record) {
	maps.DeleteFunc(m.reported, func(id protocol.Member, a Absence) bool { return id == rec.ID || rec.replaces(&a.Record) })
}

// noteAdmission removes a member that was just admitted from the reported missing ones. A second-hand record does not do
// that, because it may be older than the report, and the tombstones would be dropped too early.
func (m *Missing) noteAdmission(id protocol.Member) { delete(m.reported, id) }

// tick takes whether an entry of Config.Join still leads to no member, and returns whether
// Record.Seeks should announce that.
func (m *Missing) tick(now time.Duration, seeks bool) bool {
	m.seeks = m.seeks && seeks && now < MissingFor
	m.update(now)
	return m.seeks && now >= seekFor && m.members.self.InTable()
}
