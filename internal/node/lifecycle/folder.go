package lifecycle

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/node/datadir"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// Restarts starts and stops a node with a data folder, and keeps what it knows of the others that have one. The roster's
// lock (members.Members.Locked) guards all but saving.
type Restarts struct {
	*Config
	joiner *Joiner
	leaver *Leaver

	status   datadir.Status
	heard    map[protocol.Member]heard
	needs    datadir.Needs
	outcome  Restart
	waitEnds time.Duration // 0 before the wait has begun
	copied   bool          // another node has the same folder, and this one must take a new number

	// See folder_late.go.
	ledger     datadir.Ledger
	keepUntil  time.Duration // until then the store keeps deletions for a file
	skipped    bool          // the outcome only says that this node has begun without the files of others
	late       lateFiles
	restoredAt uint64            // the version of the stop whose file this node has restored, or 0
	dropped    uint64            // the ledger's DropUpTo that the store has got
	missed     []*datadir.Missed // of nodes that have served apart; not applied yet
	merging    *merging          // nil if the node has no restored copies that the cluster has yet to merge

	// See folder_leave.go.
	lastTable   []roster.Record // the members of the last table in which one was active
	takingOver  bool            // a member has begun to leave
	unfitBefore uint64          // see logUnfit
	saving      atomic.Bool     // see Saving
}

// heard is what is known of another node.
type heard struct {
	datadir.Status // its Sequence is 0 if there is none
	at             time.Duration
	invited        bool // it was told that it may join
	handsOver      bool // it has begun to leave
}

// heardFor is how long a node is remembered that has asked this one, and that the roster does not have yet.
const heardFor = 5 * time.Second

// Restart says what has become of a node's file.
type Restart struct {
	Restored int            // values
	Fault    *datadir.Fault // why the node serves without its file, or nil
	Aside    string         // the name of the file that is set aside, if there is one
	Joined   bool           // a cluster served already
	// Stopped are the last members, if they stopped while this node was joining, so that it has begun without their entries.
	Stopped []string
	// FilesMissing are the nodes whose files the cluster serves without, and will merge.
	FilesMissing []string
	// SlotsLost is slots.LostAllCopies without the slots that are in those files, or have come with them.
	SlotsLost uint64
}

// Outcome returns what has become of the file. It is empty without a folder.
func (rs *Restarts) Outcome() Restart {
	return members.Query(rs.Members, func(*roster.Roster) Restart {
		outcome := rs.outcome
		outcome.FilesMissing = rs.ledger.Lacking()
		outcome.SlotsLost = rs.late.lostSlots(len(outcome.FilesMissing), rs.Slots.LostAllCopies())
		return outcome
	})
}

// NextRun returns the number of a folder and of the run that begins, for the node's record. Without a folder both are 0.
func NextRun(folder *datadir.Folder) (number, run uint64) {
	if folder == nil {
		return 0, 0
	}
	note, _ := folder.Found()
	return note.Folder, note.Run + 1
}

// open prepares the exchange of statuses.
func (rs *Restarts) open() {
	if rs.Folder == nil {
		return
	}
	note, fault := rs.Folder.Found()
	renamed := note.Name != rs.Name
	note.Name = rs.Name
	rs.Clock.Observe(note.Clock) // so its deletions are newer than the entries of a late file
	rs.status = datadir.Status{ID: rs.ID, Note: note, Renamed: renamed, KnowsEnds: compat.ForPeer(rs.Members.Self().Speaks).HasEnds()}
	rs.outcome = Restart{Fault: fault}
	rs.heard = make(map[protocol.Member]heard)
	rs.needs = make(datadir.Needs)
	rs.late.came = make(map[uint64]bool)
	rs.ledger = datadir.NewLedger(note.Folder)
}

// memory returns the parts of the node that a folder saves.
func (rs *Restarts) memory() datadir.Memory {
	return datadir.Memory{Store: rs.Store, Caches: rs.Caches, Slots: rs.Slots, Clock: rs.Clock, Ends: rs.Ends}
}

// OnFolder takes the status of another node, and answers with this node's.
func (rs *Restarts) OnFolder(from protocol.Member, body []byte) ([]byte, error) {
	theirs, err := datadir.DecodeStatus(from, body)
	if err != nil {
		return nil, err
	}
	if rs.Folder == nil {
		return nil, errNoFolder
	}
	var mine datadir.Status
	rs.Members.Locked(func(ro *roster.Roster) {
		mine = rs.folderStatus(ro)
		rs.hearStatus(theirs, mine.Phase == datadir.Serving)
	})
	rs.dropDoubted()
	return rs.encodeStatus(mine, theirs.KnowsEnds), nil
}

// encodeStatus encodes this node's status. A node before protocol 5.5 gets the ended sessions as listings.
func (rs *Restarts) encodeStatus(s datadir.Status, knowsEnds bool) []byte {
	if !knowsEnds {
		s.Listed = s.Listed.WithEnds(rs.Ends.Since(0), s.Era)
	}
	return s.Append(nil)
}

// swapStatus tells a node this one's status, and reports whether it has answered with its own.
func (rs *Restarts) swapStatus(ctx context.Context, p *peers.Peer) bool {
	mine := members.Query(rs.Members, rs.folderStatus)
	speaks, err := p.Speaks()
	if err != nil {
		return false
	}
	b, err := p.Call(ctx, codec.KindFolder, rs.encodeStatus(mine, compat.ForPeer(speaks).HasEnds()), members.TellFor)
	if err != nil {
		return false
	}
	theirs, err := datadir.DecodeStatus(p.ID, b)
	if err != nil {
		return false
	}
	rs.Members.Locked(func(*roster.Roster) { rs.hearStatus(theirs, false) })
	rs.dropDoubted()
	return true
}

// swapStatusWithAll swaps statuses with all others that have a folder, and returns those that have answered.
func (rs *Restarts) swapStatusWithAll(ctx context.Context) (answered map[protocol.Member]bool) {
	var mu sync.Mutex // guards answered
	answered = make(map[protocol.Member]bool)
	tasks.Each(slices.Values(members.Query(rs.Members, (*roster.Roster).Others)), func(o roster.Record) {
		if p := rs.Peers.Get(o.ID); p != nil && o.Folder != 0 && rs.swapStatus(ctx, p) {
			mu.Lock()
			defer mu.Unlock()
			answered[o.ID] = true
		}
	})
	return answered
}

// swapStatusSoon swaps statuses with a member, and tries until it has answered or is gone. The goroutine ends then.
func (rs *Restarts) swapStatusSoon(o *roster.Record) {
	if rs.Folder == nil || !keepsHistory(o) {
		return
	}
	id := o.ID
	rs.Tasks.Go(func(ctx context.Context) {
		tasks.Retry(ctx, 10*time.Millisecond, time.Second, func() bool {
			p := rs.Peers.Get(id)
			return p == nil || rs.swapStatus(ctx, p)
		})
	})
}

// hearStatus keeps a status unless a newer one has come before. The roster's lock is held.
func (rs *Restarts) hearStatus(s datadir.Status, invited bool) {
	h := rs.heard[s.ID]
	h.invited = h.invited || invited
	if s.Sequence > h.Sequence {
		h.Status, h.at = s, rs.Clock.Uptime()
		rs.copied = rs.copied || rs.status.MustRenumber(&s)
		rs.compareHistory(&s)
	}
	rs.heard[s.ID] = h
	rs.Members.NoteProgress()
}

// folderStatus returns what this node tells the others now. The roster's lock is held.
func (rs *Restarts) folderStatus(ro *roster.Roster) datadir.Status {
	own := &rs.status
	own.Sequence++
	if own.Phase < datadir.Serving && slices.Contains(rs.Members.View().Table.Active, rs.ID) {
		own.Phase = datadir.Serving
	}
	s := *own
	s.Age, s.DropUpTo = rs.Folder.Age(), rs.ledger.DropUpTo
	if s.Phase >= datadir.Serving {
		s.Needs, s.Age = rs.needsNow(ro), 0
	}
	if s.Phase >= datadir.Going {
		rs.ledger.Fill(&s.History, rs.Clock.Uptime())
	}
	return s
}

// needsNow returns the nodes that this one would need if it left now. The roster's lock is held.
func (rs *Restarts) needsNow(ro *roster.Roster) []datadir.Need {
	now := rs.Clock.Uptime()
	rs.trackFolders(ro, now)
	return rs.needs.List(rs.status.Folder, now)
}

// applyToFolder notes the changes of the members, before the slots get the next table. The roster's lock is held.
func (rs *Restarts) applyToFolder(ro *roster.Roster, e *roster.Effects) {
	if rs.Folder == nil {
		return
	}
	now := rs.Clock.Uptime()
	if rs.late.onlyAside && (len(e.Departed) > 0 || e.Forget) {
		rs.late.onlyAside, rs.late.notAside = false, rs.Slots.LostAllCopies()
	}
	for _, d := range e.Departed {
		run := datadir.Need{Name: d.Name, Folder: d.Folder, Run: d.Run}
		switch {
		case !d.Left:
			rs.ledger.Lost(run, rs.status.Era, now)
			rs.status.Era++
		case d.Folder != 0 && ro.Self().State >= roster.Leaving: // it has stopped together with this node
			rs.ledger.Expect([]datadir.Need{run}, datadir.CutOff, now)
		case d.Folder != 0:
			rs.ledger.Left(run, rs.status.Era, now)
			rs.status.Era++
		}
	}
	if e.Forget { // only the members from before the pause have the deletions that this node drops
		var folders []uint64
		for _, o := range rs.lastTable {
			folders = append(folders, o.Folder)
		}
		rs.ledger.ExpectOnly(folders...)
	}
	if e.Table != nil || len(e.Departed) > 0 {
		rs.trackFolders(ro, now)
	}
	if e.Table != nil {
		rs.noteLastTable(ro, e.Table)
		rs.checkKeepers(e.Table)
	}
}

// trackFolders brings the needs up to date, and forgets the statuses of nodes that are gone. The roster's lock is held.
func (rs *Restarts) trackFolders(ro *roster.Roster, now time.Duration) {
	if rs.Folder == nil {
		return
	}
	maps.DeleteFunc(rs.heard, func(id protocol.Member, h heard) bool {
		return ro.Gone(id) || rs.Peers.Get(id) == nil && now >= h.at+heardFor
	})
	rs.logUnfit(false)
	rs.needs.Prune(now)
	quorum := rs.Fence > 0 && rs.Authority.MayAnswer()
	for _, g := range ro.Formers() {
		fate := datadir.MayServe
		if g.Stopped || quorum && now > g.At+timing.Outwaited(timing.FenceFor) {
			fate = datadir.Stopped
		} else if g.Died {
			fate = datadir.Died
		}
		rs.needs.Gone(datadir.Need{Name: g.Name, Folder: g.Folder, Run: g.Run, Fate: fate}, g.At)
	}
	for _, o := range append(ro.Others(), ro.Self()) {
		x := datadir.Need{Name: o.Name, Folder: o.Folder, Run: o.Run}
		if o.State == roster.Leaving {
			x.Fate = datadir.Stopped
		}
		if o.InTable() {
			rs.needs.Member(x, now)
			rs.ledger.Member(x)
		}
		if o.InTable() && !keepsHistory(&o) {
			rs.ledger.ExpectOnly()
		}
	}
	rs.trackLedger(now)
}

// keepsHistory reports whether a member keeps its deletions for the files that the others expect.
func keepsHistory(o *roster.Record) bool {
	return o.Folder != 0 && compat.ForPeer(o.Speaks).HasHistories()
}

func (rs *Restarts) setPhase(p datadir.Phase) {
	rs.Members.Locked(func(*roster.Roster) { rs.status.Phase = p })
}

// OthersMayHaveSaved reports whether no member is active, and the last ones save their entries. Their files would miss a
// clear that this node confirms.
func (rs *Restarts) OthersMayHaveSaved() bool {
	return rs.Folder != nil && len(rs.Members.View().Table.Active) == 0
}

// OnEffects is members.Config.OnEffects.
func (rs *Restarts) OnEffects(ro *roster.Roster, e *roster.Effects) (keepUntil time.Duration) {
	rs.applyToFolder(ro, e)
	return rs.keepUntil
}

// OnTick is members.Config.OnTick.
func (rs *Restarts) OnTick(ro *roster.Roster, now time.Duration) { rs.trackFolders(ro, now) }

// OnJoined is members.Config.OnJoined.
func (rs *Restarts) OnJoined(o *roster.Record) { rs.swapStatusSoon(o) }
