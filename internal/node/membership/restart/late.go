package restart

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/protocol"
)

// A node may come with its file after the others have begun to serve. It turns active with those copies, and the owners
// merge them with their own, as after a network partition. datadir.LateSnapshots says which files the members expect.

// trackLateSnapshots makes the store keep what an expected file must not undo.
func (m *Machine) trackLateSnapshots(now time.Duration) {
	m.lateSnapshots.Prune(now)
	if m.lateSnapshots.Expects() {
		m.keepUntil = now + roster.RememberAfter
	}
	m.late.lostSlots(len(m.lateSnapshots.Lacking()), m.Now.WithoutCopy)
}

// lateSnapshots tells slots that are only late from those that are lost.
type lateSnapshots struct {
	most  int             // that were missing at once
	came  map[uint64]bool // by folder
	slots uint64          // that had no copy while files were missing
	lost  uint64          // the last result of lostSlots

	// A file that was set aside may be all that a node has. The slots that the file lacks would have begun empty anyway, and
	// other nodes may bring them. So they are no loss.
	onlyAside bool   // and no copy has gone since the start
	notAside  uint64 // those slots
}

// lostSlots returns how many of the slots that this node has found without a copy are lost. The result never falls.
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

// Listed remembers a listing by tag for the files that may come. It returns false if the listing must be repeated,
// because a node has got the earlier ones, and is about to bring its entries.
func (m *Machine) Listed(x *codec.ListTagged, found []uint64) bool {
	table := m.roster.Table()
	for id, h := range m.heard {
		loaded := h.Stage == datadir.Saved && h.Phase >= datadir.Loaded && h.Phase < datadir.Serving
		if loaded && !slices.Contains(table.Members, id) && !m.roster.Gone(id) {
			return false
		}
	}
	if x.End == nil { // see members.Members.NoteEnd
		m.lateSnapshots.Listed(datadir.Listing{Cache: x.Cache, Tag: x.Tag, OrNone: x.OrNone, Found: found}, m.status.Era)
	}
	return table.MembersDigest == x.Digest // that node may have come during the listing
}

// compareHistory takes in the status of a node that has decided with which memory it serves.
func (m *Machine) compareHistory(s *datadir.Status) {
	own := &m.status
	if own.Phase < datadir.Resuming {
		return
	}
	if s.DirID == own.DirID && s.SnapshotID == own.SnapshotID && own.Renamed && len(own.Needs) == 0 {
		// This node has restored the file of an image. One that others have stopped with has only moved.
		m.lateSnapshots.DropUpTo = max(m.lateSnapshots.DropUpTo, m.restoredAt)
	}
	if s.Phase < datadir.Resuming {
		return
	}
	if s.Phase >= datadir.Serving && own.Phase >= datadir.Serving {
		m.lateSnapshots.Meet(&s.History, m.Now.Uptime)
		own.Lineage, own.Era = max(own.Lineage, s.Lineage), max(own.Era, s.Era)
	}
	if m.skipped && s.Stage == datadir.Saved { // it has brought its file after all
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

// merge is about a restored file that is safe only together with the memory of other nodes.
type merge struct {
	keepers []protocol.Member // these have served since the file was made
	resumes bool              // their memory is in their own files
	pending bool              // the node has restored copies that the cluster has yet to merge
}

// Merged notes that the cluster has merged the restored copies.
func (m *Machine) Merged() { m.merge = merge{} }

// lacksKeeper reports whether the next table lacks a keeper's memory.
func (m *Machine) lacksKeeper(next *roster.Table) bool {
	isGone := func(id protocol.Member) bool {
		h := m.heard[id]
		hasSnapshot := h.Phase >= datadir.Resuming && h.Stage == datadir.Saved
		return !slices.Contains(next.Members, id) || m.merge.resumes && !hasSnapshot
	}
	return slices.Contains(next.Members, m.status.ID) && slices.ContainsFunc(m.merge.keepers, isGone)
}

// AbandonMerge reports whether the restored copies that are not merged yet have to be dropped, because nobody may know
// any more what was deleted in them.
func (m *Machine) AbandonMerge() bool {
	if !m.merge.pending || len(m.merge.keepers) == 0 {
		return false
	}
	m.merge = merge{}
	return true
}
