package lifecycle

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/datadir"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// A node may come with its file after the others have begun to serve. It turns active with those copies, and the owners
// merge them with their own, as after a network partition. datadir.Ledger says which files the members expect.

// trackLedger makes the store keep what an expected file must not undo. The roster's lock is held.
func (rs *Restarts) trackLedger(now time.Duration) {
	rs.ledger.Prune(now)
	if rs.ledger.Expects() {
		rs.keepUntil = now + roster.RememberAfter
	}
	rs.late.lostSlots(len(rs.ledger.Lacking()), rs.Slots.LostAllCopies())
}

// lateFiles tells slots that are only late from those that are lost.
type lateFiles struct {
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
func (l *lateFiles) lostSlots(missing int, withoutCopy uint64) uint64 {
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

// NoteListing remembers a listing by tag for the files that may come. It returns false if the listing must be repeated,
// because a node has got the earlier ones, and is about to bring its entries.
func (rs *Restarts) NoteListing(x *codec.ListTagged, found []uint64) bool {
	if rs.Folder == nil || x.OnlyShown {
		return true
	}
	return members.Query(rs.Members, func(ro *roster.Roster) bool {
		v := rs.Members.View()
		for id, h := range rs.heard {
			loaded := h.Stage == datadir.Saved && h.Phase >= datadir.Loaded && h.Phase < datadir.Serving
			if loaded && !v.Has(id) && !ro.Gone(id) {
				return false
			}
		}
		if x.End == nil { // see Members.NoteEnd
			rs.ledger.Listed(datadir.Listing{Cache: x.Cache, Tag: x.Tag, OrNone: x.OrNone, Found: found}, rs.status.Era)
		}
		return v.Table.MembersDigest == x.Digest // that node may have come during the listing
	})
}

// compareHistories is compareHistory for all that this node has heard before it made its own decision. The roster's lock is held.
func (rs *Restarts) compareHistories() {
	for _, h := range rs.heard {
		rs.compareHistory(&h.Status)
	}
}

// compareHistory takes in the status of a node that has decided with which memory it serves. The roster's lock is held.
func (rs *Restarts) compareHistory(s *datadir.Status) {
	own := &rs.status
	if own.Phase < datadir.Resuming {
		return
	}
	if s.Folder == own.Folder && s.File == own.File && own.Renamed && len(own.Needs) == 0 {
		// This node has restored the file of an image. One that others have stopped with has only moved.
		rs.ledger.DropUpTo = max(rs.ledger.DropUpTo, rs.restoredAt)
	}
	if s.Phase < datadir.Resuming {
		return
	}
	if s.Phase >= datadir.Serving && own.Phase >= datadir.Serving {
		rs.ledger.Meet(&s.History, rs.Clock.Uptime())
		own.Lineage, own.Era = max(own.Lineage, s.Lineage), max(own.Era, s.Era)
	}
	if rs.skipped && s.Stage == datadir.Saved { // it has brought its file after all
		rs.outcome.Fault, rs.skipped = nil, false
	}
	if rs.ledger.Came(&s.Note) {
		rs.late.came[s.Folder] = true
	}
	rs.ledger.DropUpTo = max(rs.ledger.DropUpTo, s.DropUpTo)
	if missed := rs.ledger.Returned(s); missed != nil {
		rs.missed = append(rs.missed, missed)
	}
}

// dropDoubted drops the entries that other runs have deleted without a trace, or may have. It takes too long for the roster's lock.
func (rs *Restarts) dropDoubted() {
	var missed []*datadir.Missed
	rs.Members.Locked(func(*roster.Roster) { missed, rs.missed = rs.missed, nil })
	for _, x := range missed {
		rs.dropMissed(x)
	}
	rs.dropBeforeStop()
}

func (rs *Restarts) dropMissed(x *datadir.Missed) {
	memory := rs.memory()
	count := memory.DropMissed(x)
	rs.Leases.Extensions.CancelAll()
	if count > 0 {
		rs.Log.Info("cluster: restored entries are dropped: other nodes have listed their tags meanwhile, as to end a user's sessions", "entries", count)
	}
}

// dropBeforeStop drops the entries that a run with a lost memory may have deleted, and tells the other members.
func (rs *Restarts) dropBeforeStop() {
	var upTo uint64
	var others []roster.Record
	var isNew bool
	rs.Members.Locked(func(ro *roster.Roster) {
		upTo, others = rs.ledger.DropUpTo, ro.Others()
		isNew = upTo > rs.dropped
		rs.dropped = max(rs.dropped, upTo)
	})
	if !isNew {
		return
	}
	count := rs.Store.DropUpTo(upTo)
	rs.Leases.Extensions.CancelAll()
	for i := range others {
		rs.swapStatusSoon(&others[i])
	}
	if count == 0 {
		return
	}
	const why = "a node has served apart since the stop and has lost its memory, or the folder is a copy"
	rs.Log.Warn("cluster: the entries from before the stop are dropped: "+why, "entries", count)
	rs.Members.Locked(func(*roster.Roster) { rs.outcome.Fault = &datadir.Fault{Cause: datadir.Outdated, Why: why} })
}

// merging is a restored file that is safe only together with the memory of other nodes.
type merging struct {
	image   *datadir.Image
	keepers []protocol.Member // these have served since the file was made
	resumes bool              // their memory is in their own files
}

// hasMerged reports whether the cluster has merged this node's file, if it had to.
func (rs *Restarts) hasMerged() bool {
	x := members.Query(rs.Members, func(*roster.Roster) *merging { return rs.merging })
	if x != nil && !x.image.Merged() {
		return false
	}
	rs.Members.Locked(func(*roster.Roster) { rs.merging = nil })
	return true
}

// checkKeepers abandons the merge if the next table lacks a keeper's memory. The roster's lock is held.
func (rs *Restarts) checkKeepers(next *roster.Table) {
	x := rs.merging
	if x == nil || !slices.Contains(next.Members, rs.ID) {
		return
	}
	for _, id := range x.keepers {
		h := rs.heard[id]
		hasFile := h.Phase >= datadir.Resuming && h.Stage == datadir.Saved
		if !slices.Contains(next.Members, id) || x.resumes && !hasFile {
			rs.abandonMerge()
			return
		}
	}
}

// abandonMerge drops the restored copies that are not merged yet, because nobody may know any more what was deleted in
// them. The roster's lock is held.
func (rs *Restarts) abandonMerge() {
	x := rs.merging
	if x == nil || len(x.keepers) == 0 {
		return
	}
	rs.merging = nil
	if count := x.image.DropUnmerged(); count > 0 {
		const why = "a node that has served since the stop went away during the merge"
		rs.Log.Warn("cluster: restored entries are dropped: "+why, "slots", count)
		rs.outcome.Fault = &datadir.Fault{Cause: datadir.Outdated, Why: why}
	}
}
