package members

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/datadir"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// A node may come with its file after the others have begun to serve. It turns active with those copies, and the owners
// merge them with their own, as after a network partition. datadir.Ledger says which files the members expect.

// trackLedger makes the store keep what an expected file must not undo. mu is held.
func (m *Members) trackLedger(now time.Duration) {
	f := &m.folder
	f.ledger.Prune(now)
	if f.ledger.Expects() {
		f.keepUntil = now + roster.RememberAfter
	}
	if f.ledger.LacksFiles() {
		f.lacksUntil = now + roster.RememberAfter
	}
	m.Store.KeepExpired(now < f.lacksUntil)
}

// NoteListing remembers a listing by tag for the files that may come. It returns false if the listing must be repeated,
// because a node has got the earlier ones, and is about to bring its entries.
func (m *Members) NoteListing(x *codec.ListTagged, found []uint64) bool {
	if m.Folder == nil {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	v := m.View()
	for id, h := range m.folder.heard {
		loaded := h.Stage == datadir.Saved && h.Phase >= datadir.Loaded && h.Phase < datadir.Serving
		if loaded && !v.has(id) && !m.roster.Gone(id) {
			return false
		}
	}
	m.folder.ledger.Listed(datadir.Listing{Cache: x.Cache, Tag: x.Tag, OrNone: x.OrNone, Found: found}, m.folder.status.Era)
	return v.Table.Digest == x.Digest // that node may have come during the listing
}

// compareHistories is compareHistory for all that this node has heard before it made its own decision. mu is held.
func (m *Members) compareHistories() {
	for _, h := range m.folder.heard {
		m.compareHistory(&h.Status)
	}
}

// compareHistory takes in the status of a node that has decided with which memory it serves. mu is held.
func (m *Members) compareHistory(s *datadir.Status) {
	f := &m.folder
	own := &f.status
	if own.Phase < datadir.Resuming {
		return
	}
	if s.Folder == own.Folder && s.File == own.File && own.Renamed { // this node has restored the file of an image
		f.ledger.DropUpTo = max(f.ledger.DropUpTo, f.restoredAt)
	}
	if s.Phase < datadir.Resuming {
		return
	}
	if s.Phase >= datadir.Serving && own.Phase >= datadir.Serving {
		f.ledger.Meet(&s.History, m.Clock.Uptime())
		own.Lineage, own.Era = max(own.Lineage, s.Lineage), max(own.Era, s.Era)
	}
	if f.skipped && s.Stage == datadir.Saved { // it has brought its file after all
		f.outcome.Fault, f.skipped = nil, false
	}
	f.ledger.DropUpTo = max(f.ledger.DropUpTo, s.DropUpTo)
	if missed := f.ledger.Returned(s); missed != nil {
		f.missed = append(f.missed, missed)
	}
}

// dropDoubted drops the entries that other runs have deleted without a trace, or may have. It takes too long for mu.
func (m *Members) dropDoubted() {
	m.mu.Lock()
	missed := m.folder.missed
	m.folder.missed = nil
	m.mu.Unlock()
	for _, x := range missed {
		m.dropMissed(x)
	}
	m.dropBeforeStop()
}

func (m *Members) dropMissed(x *datadir.Missed) {
	memory := m.Memory()
	if count := memory.DropMissed(x); count > 0 {
		m.Log.Info("cluster: restored entries are dropped: other nodes have listed their tags meanwhile, as to end a user's sessions", "entries", count)
	}
}

// dropBeforeStop drops the entries that a run with a lost memory may have deleted, and tells the other members.
func (m *Members) dropBeforeStop() {
	m.mu.Lock()
	f := &m.folder
	upTo, others := f.ledger.DropUpTo, m.roster.Others()
	isNew := upTo > f.dropped
	f.dropped = max(f.dropped, upTo)
	m.mu.Unlock()
	if !isNew {
		return
	}
	count := m.Store.DropUpTo(upTo)
	for i := range others {
		m.swapStatusSoon(&others[i])
	}
	if count == 0 {
		return
	}
	const why = "a node has served apart since the stop and has lost its memory, or the folder is a copy"
	m.Log.Warn("cluster: the entries from before the stop are dropped: "+why, "entries", count)
	m.mu.Lock()
	defer m.mu.Unlock()
	f.outcome.Fault = &datadir.Fault{Cause: datadir.Outdated, Why: why}
}

// merging is a restored file that is safe only together with the memory of other nodes.
type merging struct {
	image   *datadir.Image
	keepers []protocol.Member // these have served since the file was made
	resumes bool              // their memory is in their own files
}

// hasMerged reports whether the cluster has merged this node's file, if it had to.
func (m *Members) hasMerged() bool {
	x := Query(m, func(*roster.Roster) *merging { return m.folder.merging })
	if x != nil && !x.image.Merged() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.folder.merging = nil
	return true
}

// checkKeepers abandons the merge if the next table lacks a keeper's memory. mu is held.
func (m *Members) checkKeepers(next *roster.Table) {
	x := m.folder.merging
	if x == nil || !slices.Contains(next.Members, m.ID) {
		return
	}
	for _, id := range x.keepers {
		h := m.folder.heard[id]
		hasFile := h.Phase >= datadir.Resuming && h.Stage == datadir.Saved
		if !slices.Contains(next.Members, id) || x.resumes && !hasFile {
			m.abandonMerge()
			return
		}
	}
}

// abandonMerge drops the restored copies that are not merged yet, because nobody may know any more what was deleted in
// them. mu is held.
func (m *Members) abandonMerge() {
	f := &m.folder
	x := f.merging
	if x == nil || len(x.keepers) == 0 {
		return
	}
	f.merging = nil
	if count := x.image.DropUnmerged(); count > 0 {
		const why = "a node that has served since the stop went away during the merge"
		m.Log.Warn("cluster: restored entries are dropped: "+why, "slots", count)
		f.outcome.Fault = &datadir.Fault{Cause: datadir.Outdated, Why: why}
	}
}
