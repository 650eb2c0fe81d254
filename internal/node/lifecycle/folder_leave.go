package lifecycle

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/peercache/peercache/internal/node/datadir"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// A node with a data folder stops in two calls. Between them it still serves, and runs the application's functions.
//
// HandOver lingers, so that members that are stopped together hear of each other. Then it hands the entries over to the
// members that stay. If none stays, all leave together, and each keeps its entries.
//
// Stop notes what the next start must know, says goodbye, hangs up, saves what the node still has, and logs the result.

// lingerFor is how long a node waits for the next one to be told to leave: 2 s, and the time of the message.
const lingerFor = 2100 * time.Millisecond

// HandOver is Leaver.HandOver for a node with a data folder. ctx must have a deadline.
//
// It copies nothing to members that leave too: each saves its own entries, and one node may have no room for all.
func (rs *Restarts) HandOver(ctx context.Context) error {
	if rs.Members.QuitJoining() {
		return nil
	}
	lingerTime := timeLeft(ctx) / 4
	rs.awaitNewNodes(ctx)
	lingerEnds := time.Now().Add(lingerTime)
	rs.admitNoMore(ctx)
	rs.announceLeaving()
	lingering, cancel := context.WithDeadline(ctx, lingerEnds)
	rs.linger(lingering)
	cancel()

	awaiting, stopAwaiting := halfOf(ctx) // the rest is for the file
	defer stopAwaiting()
	rs.leaver.awaitHeir(awaiting)

	preparing, cancel := context.WithCancel(ctx)
	var prepared sync.WaitGroup
	if !rs.allLeave() {
		prepared.Go(func() { // ends with preparing
			defer cancel()
			rs.leaver.prepareOthers(preparing)
		})
	}
	rs.Members.Until(preparing, rs.allLeave)
	cancel()
	prepared.Wait()
	rs.leaver.awaitHeir(awaiting)

	silent := func(o roster.Record, h heard) bool { return o.State == roster.Active && !h.Leaves }
	if !rs.anyOther(silent) {
		rs.Members.Update(func(r *roster.Roster, _ time.Duration) { r.LeaveTogether() })
	}
	return rs.leaver.turnLeaving(ctx, awaiting)
}

// Node is what Stop needs of the node.
type Node struct {
	DataDir     string // as the application has named it
	HasServed   func() bool
	RefuseCalls func()
	HangUp      func() // no other node reaches this one afterwards
	LogGivenUp  func() // warns of the entries that the node still has
}

var errNotLast = errors.New("cluster: entries were not handed over, and another member may still serve")

// Stop does the rest of leaving after HandOver, whose error it gets, and returns the result of both. A node saves what it
// still has when no other node reaches it any more. It calls LogGivenUp unless the node is among the last, and its entries
// are saved.
func (rs *Restarts) Stop(ctx context.Context, handover error, node Node) error {
	farewell := rs.farewell(ctx)
	node.RefuseCalls()
	rs.leaver.SayGoodbye(ctx)
	node.HangUp()

	var memory *datadir.Memory
	if farewell.Saves {
		parts := rs.memory()
		memory = &parts
		rs.saving.Store(farewell.Last)
	}
	if farewell.Last && !errors.Is(handover, errAwaited) {
		handover = nil
	} else if handover == nil && node.HasServed() && rs.Slots.Held() > 0 {
		handover = errNotLast
	}
	saved, err := rs.Folder.Leave(farewell.Needs, farewell.History, memory)
	rs.Folder.Close()
	if err != nil {
		err = fmt.Errorf("cluster: not saved in DataDir %s: %w", node.DataDir, err)
	}

	if saved.File != "" {
		rs.logSaved(saved, farewell.Needs)
		if handover != nil {
			handover = fmt.Errorf("%w; the file is saved, but members that go on serving will not use it", handover)
		}
	}
	if !farewell.Last || err != nil {
		node.LogGivenUp()
	}
	return errors.Join(handover, err)
}

// Saving reports whether the node is among the last, and has begun to write its file.
func (rs *Restarts) Saving() bool { return rs.saving.Load() }

// awaitNewNodes lets the joiners turn active whose folders are new, for a third of the time at most. All members may be
// about to stop, and these would then begin empty. The wait ends when another member lingers, which must not take this one for staying.
func (rs *Restarts) awaitNewNodes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timeLeft(ctx)/3)
	defer cancel()
	isNew := func(joiner roster.Record) bool { return joiner.Run == 1 }
	rs.Members.Until(ctx, func() bool { return rs.toldToLeave() > 0 || !slices.ContainsFunc(rs.leaver.successors(), isNew) })
}

// admitNoMore lets those turn active that this node has told to join. Otherwise they would find nobody, and serve
// without entries.
func (rs *Restarts) admitNoMore(ctx context.Context) {
	joins := func(o roster.Record, _ heard) bool { return o.State == roster.Joining }
	waiting, cancel := context.WithTimeout(ctx, joinerFor)
	defer cancel()
	rs.Members.Until(waiting, func() bool { return !rs.leaver.nobodyActive() || !rs.anyOther(joins) })

	rs.setPhase(datadir.Stopping)
	end, _ := ctx.Deadline()
	waiting, cancel = context.WithTimeout(ctx, time.Until(end)/2)
	defer cancel()
	rs.Members.Until(waiting, func() bool {
		return !rs.anyOther(func(o roster.Record, h heard) bool { return h.invited && joins(o, h) })
	})
}

// announceLeaving tells the others that this node was told to leave.
func (rs *Restarts) announceLeaving() {
	others := members.Query(rs.Members, func(ro *roster.Roster) []roster.Record {
		rs.status.Leaves = true
		ro.WillLeave()
		return ro.Others()
	})
	for i := range others {
		rs.swapStatusSoon(&others[i])
	}
}

// linger goes on serving until all members were told to leave, or no further one was for lingerFor.
func (rs *Restarts) linger(ctx context.Context) {
	cannotSave := func(o roster.Record, _ heard) bool { return o.State == roster.Active && o.Folder == 0 }
	told, since := 0, rs.Clock.Uptime()
	rs.Members.Until(ctx, func() bool {
		if count := rs.toldToLeave(); count > told {
			told, since = count, rs.Clock.Uptime()
		}
		return rs.allLeave() || rs.anyOther(cannotSave) || rs.Clock.Uptime() >= since+lingerFor
	})
}

// toldToLeave counts the others that have announced it.
func (rs *Restarts) toldToLeave() (count int) {
	return members.Query(rs.Members, func(*roster.Roster) int {
		for _, h := range rs.heard {
			if h.Leaves {
				count++
			}
		}
		return count
	})
}

// allLeave reports whether no member stays.
func (rs *Restarts) allLeave() bool {
	stays := func(o roster.Record, h heard) bool { return o.State == roster.Active && !h.Leaves && !h.handsOver }
	return rs.Members.Self().Together || !rs.anyOther(stays)
}

// anyOther reports whether f holds for another member.
func (rs *Restarts) anyOther(f func(roster.Record, heard) bool) bool {
	return members.Query(rs.Members, func(r *roster.Roster) bool {
		return slices.ContainsFunc(r.Others(), func(o roster.Record) bool { return f(o, rs.heard[o.ID]) })
	})
}

// farewell is what a leaving node writes into its folder.
type farewell struct {
	Needs   []datadir.Need
	History datadir.History
	// Last says that no member can confirm a write any more.
	Last bool
	// Saves says that the node writes a file: it is among the last, or still has copies that nobody has taken.
	Saves bool
}

// farewell returns what this node knows at the end of its run. Call it after HandOver and before SayGoodbye, because a
// member may confirm writes without this node after that.
func (rs *Restarts) farewell(ctx context.Context) farewell {
	rs.Members.Until(ctx, func() bool { return !rs.Authority.Behind() })
	rs.Members.HearGoodbyes()
	return members.Query(rs.Members, func(ro *roster.Roster) farewell {
		now := rs.Clock.Uptime()
		rs.trackFolders(ro, now)
		rs.logUnfit(true)
		rs.abandonMerge()
		table := rs.Members.View().Table
		leaving := ro.Self().State == roster.Leaving
		last := leaving && len(table.Active) == 0 && !rs.Authority.Behind()
		for _, o := range ro.Others() {
			last = last && o.State != roster.Active
			if o.State == roster.Joining && o.Folder != 0 { // it must not have served in this run
				rs.needs.Inherit([]datadir.Need{{Name: o.Name, Folder: o.Folder, Run: o.Run - 1, Fate: datadir.Stopped, For: datadir.NeededFor}}, now)
			}
		}
		unhanded := leaving && !slices.Contains(table.Active, rs.ID) && rs.Slots.Held() > 0
		return farewell{Needs: rs.needs.List(rs.status.Folder, now), History: rs.lastHistory(ro, now), Last: last, Saves: last || unhanded}
	})
}

// lastHistory returns the history for this node's note. The roster's lock is held.
func (rs *Restarts) lastHistory(ro *roster.Roster, now time.Duration) datadir.History {
	h := rs.status.History
	h.Clock = rs.Clock.Now()
	rs.ledger.Fill(&h, now)
	var ids []byte
	for _, o := range rs.lastTable {
		ids = binary.BigEndian.AppendUint64(ids, uint64(o.ID))
		if o.ID != rs.ID && o.Folder != 0 { // no write was confirmed without its copies
			h.Expected = append(h.Expected, datadir.Absentee{Name: o.Name, Folder: o.Folder, Run: o.Run, For: datadir.LostFor})
		}
	}
	if slices.ContainsFunc(rs.lastTable, func(o roster.Record) bool { return !keepsHistory(&o) }) {
		h.Expected = nil // that member may have the only record of a deletion
	}
	h.Table = datadir.Table{ID: xxhash.Sum64(ids), Members: len(rs.lastTable), Fence: rs.Fence}
	if ro.Self().Together {
		h.Table.Spare = min(rs.Backups, roster.BackupLimit(rs.lastTable))
	}
	return h
}

func (rs *Restarts) logSaved(saved datadir.Result, needs []datadir.Need) {
	var all, lost []string
	for _, x := range needs {
		if all = append(all, x.Name); x.Fate == datadir.MayServe {
			lost = append(lost, x.Name)
		}
	}
	slices.Sort(all)
	rs.Log.Info("cluster: entries are saved in the data folder", "entries", saved.Values, "file", saved.File, "needs", strings.Join(all, ","))
	if len(lost) > 0 {
		rs.Log.Warn("cluster: the file will be used only together with the files of these members, which may still serve", "file", saved.File, "lost", strings.Join(lost, ","))
	}
}

// noteLastTable keeps the members of a table in which one can confirm writes. When the nodes leave together, those that
// still seem active turn leaving before they have this table. The roster's lock is held.
func (rs *Restarts) noteLastTable(ro *roster.Roster, t *roster.Table) {
	mayConfirm := func(id protocol.Member) bool { return !ro.Self().Together || !rs.heard[id].Leaves }
	if !slices.ContainsFunc(t.Active, mayConfirm) {
		return
	}
	rs.lastTable = rs.lastTable[:0]
	records := append(ro.Others(), ro.Self())
	for _, id := range t.Members {
		i := slices.IndexFunc(records, func(o roster.Record) bool { return o.ID == id })
		rs.lastTable = append(rs.lastTable, records[i])
	}
}

// noteLeaving notes that a member has begun to leave.
func (rs *Restarts) noteLeaving(id protocol.Member) {
	if rs.Folder == nil {
		return
	}
	rs.Members.Locked(func(*roster.Roster) {
		h := rs.heard[id]
		h.handsOver = true
		rs.heard[id] = h
		if !rs.takingOver {
			rs.takingOver, rs.unfitBefore = true, rs.unfit()
		}
		rs.Members.NoteProgress()
	})
}

// unfit counts the entries for which this node has had no room, and a few that have ended during a take.
func (rs *Restarts) unfit() uint64 { return rs.Store.Stats().Owned.Evictions + rs.Slots.Lacked() }

// logUnfit says what a handover to this node has cost, once no member hands over any more, or at the end. The roster's lock is held.
func (rs *Restarts) logUnfit(end bool) {
	for _, h := range rs.heard {
		if h.handsOver && !end {
			return
		}
	}
	if rs.takingOver {
		st := rs.Store.Stats()
		if count := rs.unfit() - rs.unfitBefore; count > 0 && st.Bytes > st.Budget/2 {
			rs.Log.Warn("cluster: Memory is full: entries were dropped while members handed theirs over", "entries", count)
		}
	}
	rs.takingOver = false
}
