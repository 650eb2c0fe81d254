package restart

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/protocol"
)

// A node may come with its snapshot after the others have begun to serve. It turns active with the restored slots, and the
// owners merge them with their own, as after a network partition. datadir.LateSnapshots says which snapshots are expected.

// trackLateSnapshots extends how long the store keeps its tombstones while a snapshot is expected, so that merging it
// cannot undo a delete. It also updates the count of lost slots.
func (m *Machine) trackLateSnapshots(now time.Duration) {
	m.lateSnapshots.Prune(now)
	if m.lateSnapshots.Expects() {
		m.keepUntil = now + roster.RememberAfter
	}
	m.late.lostSlots(len(m.lateSnapshots.Lacking()), m.Now.WithoutCopy)
}

// lateSnapshots counts lost slots. It leaves out the slots whose only copy is in a snapshot that may still come.
type lateSnapshots struct {
	most  int             // the largest number of snapshots that were missing at once
	came  map[uint64]bool // the DirIDs of the missing snapshots that have arrived
	slots uint64          // how many slots were found without a copy while snapshots were missing
	lost  uint64          // the last result of lostSlots

	// A node may start with only a set-aside snapshot. The slots that this snapshot lacks would have begun empty anyway,
	// and other nodes may bring them, so they do not count as lost.
	onlyAside bool   // the node has only a set-aside snapshot, and has lost no member or data since
	notAside  uint64 // how many slots the set-aside snapshot lacks
}

// lostSlots returns how many of the withoutCopy slots are lost for good, given that missing snapshots may still come. The
// result never falls.
func (l *lateSnapshots) lostSlots(missing int, withoutCopy uint64) uint64 {
	if l.onlyAside {
		l.notAside = withoutCopy
	}
	withoutCopy -= l.notAside
	l.most = max(l.most, missing)
	if missing > 0 {
		l.slots = withoutCopy - l.lost
	} else if len(l.came) < l.most {
		l.slots = 0
	}
	l.lost = withoutCopy - l.slots
	return l.lost
}

// Listed records a listing of keys by tag, for the snapshots that may still come (see datadir.Listings). It returns false
// if the listing must be repeated, because a late node has already fetched the records and is about to add its entries.
func (m *Machine) Listed(x *codec.ListTagged, found []uint64) bool {
	table := m.roster.Table()
	for id, h := range m.heard {
		loaded := h.Stage == datadir.Saved && h.Phase >= datadir.Loaded && h.Phase < datadir.Serving
		if loaded && !slices.Contains(table.Members, id) && !m.roster.Gone(id) {
			return false
		}
	}
	if x.End == nil { // a listing that ends sessions is recorded by members.Members.NoteEnd instead
		m.lateSnapshots.Listed(datadir.Listing{Cache: x.Cache, Tag: x.Tag, OrNone: x.OrNone, Found: found}, m.status.Era)
	}
	return table.MembersDigest == x.Digest // false if the members changed during the listing, as when a late node joined
}

// compareHistory merges another node's status into this node's view of the late snapshots, and records which restored
// entries must be dropped. It does nothing until this node has decided which data it serves. Until the other node has
// decided too, it only checks for a clone.
func (m *Machine) compareHistory(s *datadir.Status) {
	own := &m.status
	if own.Phase < datadir.Resuming {
		return
	}
	if s.DirID == own.DirID && s.SnapshotID == own.SnapshotID && own.Renamed && len(own.Needs) == 0 {
		// Another node has the same snapshot, so this renamed node has restored a clone from a disk image, and must drop it.
		// A snapshot whose manifest needs other nodes is exempt, because it has only moved.
		m.lateSnapshots.DropUpTo = max(m.lateSnapshots.DropUpTo, m.restoredAt)
	}
	if s.Phase < datadir.Resuming {
		return
	}
	if s.Phase >= datadir.Serving && own.Phase >= datadir.Serving {
		m.lateSnapshots.Meet(&s.History, m.Now.Uptime)
		own.Lineage, own.Era = max(own.Lineage, s.Lineage), max(own.Era, s.Era)
	}
	if m.skipped && s.Stage == datadir.Saved { // the node that this one started without has brought its snapshot after all
		m.outcome.Fault, m.skipped = nil, false
	}
	if m.lateSnapshots.Came(&s.Manifest) {
		m.late.came[s.DirID] = true
	}
	m.lateSnapshots.DropUpTo = max(m.lateSnapshots.DropUpTo, s.DropUpTo)
	if missed := m.lateSnapshots.Returned(s); missed != nil {
		m.out.Missed = append(m.out.Missed, missed)
	}
}

// merge tracks a restored snapshot that is safe only if it is merged with the data of other nodes.
type merge struct {
	keepers []protocol.Member // the nodes that have served since the snapshot was saved, and hold the deletions
	resumes bool              // the cluster is restarting, so the keepers' data is in their own snapshots
	pending bool              // the node has restored slots that the cluster has yet to merge
}

// Merged records that the cluster has merged the slots that this node restored from its snapshot.
func (m *Machine) Merged() { m.merge = merge{} }

// lacksKeeper reports whether the next routing table has this node, but lacks the data of a node that holds deletions
// for this node's snapshot (see merge.keepers).
func (m *Machine) lacksKeeper(next *roster.Table) bool {
	isGone := func(id protocol.Member) bool {
		h := m.heard[id]
		hasSnapshot := h.Phase >= datadir.Resuming && h.Stage == datadir.Saved
		return !slices.Contains(next.Members, id) || m.merge.resumes && !hasSnapshot
	}
	return slices.Contains(next.Members, m.status.ID) && slices.ContainsFunc(m.merge.keepers, isGone)
}

// AbandonMerge gives up a pending merge of the snapshot that depends on the deletions held by other nodes. It reports
// whether there was one. The caller must then drop the restored slots that are not merged yet.
func (m *Machine) AbandonMerge() bool {
	if !m.merge.pending || len(m.merge.keepers) == 0 {
		return false
	}
	m.merge = merge{}
	return true
}
