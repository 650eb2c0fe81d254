package members

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/peercache/peercache/internal/node/datadir"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// lingerFor is how long a node waits for the next one to be told to leave: 2 s, and the time of the message.
const lingerFor = 2100 * time.Millisecond

// Farewell is what a leaving node writes into its folder.
type Farewell struct {
	Needs   []datadir.Need
	History datadir.History
	// Last says that no member can confirm a write any more.
	Last bool
	// Saves says that the node writes a file: it is among the last, or still has copies that nobody has taken.
	Saves bool
}

// Farewell returns what this node knows at the end of its run. Call it after HandOver and before SayGoodbye, because a
// member may confirm writes without this node after that.
func (m *Members) Farewell(ctx context.Context) Farewell {
	m.until(ctx, func() bool { return !m.Authority.Behind() })
	m.mu.Lock()
	defer m.mu.Unlock()
	f, now := &m.folder, m.Clock.Uptime()
	m.trackFolders(now)
	m.logUnfit(true)
	m.abandonMerge()
	table := m.View().Table
	leaving := m.roster.Self().State == roster.Leaving
	last := leaving && len(table.Active) == 0 && !m.Authority.Behind()
	for _, o := range m.roster.Others() {
		last = last && o.State != roster.Active
		if o.State == roster.Joining && o.Folder != 0 { // it must not have served in this run
			f.needs.Inherit([]datadir.Need{{Name: o.Name, Folder: o.Folder, Run: o.Run - 1, Fate: datadir.Stopped, For: datadir.NeededFor}}, now)
		}
	}
	unhanded := leaving && !slices.Contains(table.Active, m.ID) && m.Slots.Held() > 0
	return Farewell{Needs: f.needs.List(f.status.Folder, now), History: m.lastHistory(now), Last: last, Saves: last || unhanded}
}

// lastHistory returns the history for this node's note. mu is held.
func (m *Members) lastHistory(now time.Duration) datadir.History {
	f := &m.folder
	h := f.status.History
	h.Clock = m.Clock.Now()
	f.ledger.Fill(&h, now)
	var ids []byte
	for _, o := range f.lastTable {
		ids = binary.BigEndian.AppendUint64(ids, uint64(o.ID))
		if o.ID != m.ID && o.Folder != 0 { // no write was confirmed without its copies
			h.Expected = append(h.Expected, datadir.Absentee{Name: o.Name, Folder: o.Folder, Run: o.Run, For: datadir.LostFor})
		}
	}
	h.Table = datadir.Table{ID: xxhash.Sum64(ids), Members: len(f.lastTable), Fence: m.Fence}
	if m.roster.Self().Together {
		h.Table.Spare = m.Backups
	}
	return h
}

// noteLastTable keeps the members of a table in which one can confirm writes. When the nodes leave together, those that
// still seem active turn leaving before they have this table. mu is held.
func (m *Members) noteLastTable(t *roster.Table) {
	f := &m.folder
	mayConfirm := func(id protocol.Member) bool { return !m.roster.Self().Together || !f.heard[id].Leaves }
	if !slices.ContainsFunc(t.Active, mayConfirm) {
		return
	}
	f.lastTable = f.lastTable[:0]
	records := append(m.roster.Others(), m.roster.Self())
	for _, id := range t.Members {
		i := slices.IndexFunc(records, func(o roster.Record) bool { return o.ID == id })
		f.lastTable = append(f.lastTable, records[i])
	}
}

// noteLeaving notes that a member has begun to leave.
func (m *Members) noteLeaving(id protocol.Member) {
	if m.Folder == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.folder.heard[id]
	h.handsOver = true
	m.folder.heard[id] = h
	if !m.folder.takingOver {
		m.folder.takingOver, m.folder.unfitBefore = true, m.unfit()
	}
	m.progress()
}

// anyOther reports whether f holds for another member.
func (m *Members) anyOther(f func(roster.Record, heard) bool) bool {
	return Query(m, func(r *roster.Roster) bool {
		return slices.ContainsFunc(r.Others(), func(o roster.Record) bool { return f(o, m.folder.heard[o.ID]) })
	})
}

// prepareWithFolder is what a node with a folder does before it turns leaving.
//
// It copies nothing to members that leave too: each saves its own entries, and one node may have no room for all.
func (m *Members) prepareWithFolder(ctx context.Context) {
	end, _ := ctx.Deadline()
	lingerEnds := time.Now().Add(time.Until(end) / 4)
	m.admitNoMore(ctx)
	m.announceLeaving()
	lingering, cancel := context.WithDeadline(ctx, lingerEnds)
	m.linger(lingering)
	cancel()

	preparing, cancel := context.WithCancel(ctx)
	var prepared sync.WaitGroup
	if !m.allLeave() {
		prepared.Go(func() { // ends with preparing
			defer cancel()
			m.prepareOthers(preparing)
		})
	}
	m.until(preparing, m.allLeave)
	cancel()
	prepared.Wait()

	silent := func(o roster.Record, h heard) bool { return o.State == roster.Active && !h.Leaves }
	if !m.anyOther(silent) {
		m.Update(func(r *roster.Roster, _ time.Duration) { r.LeaveTogether() })
	}
}

// admitNoMore lets those turn active that this node has told to join. Otherwise they would find nobody, and serve
// without entries.
func (m *Members) admitNoMore(ctx context.Context) {
	joins := func(o roster.Record, _ heard) bool { return o.State == roster.Joining }
	waiting, cancel := context.WithTimeout(ctx, joinerFor)
	defer cancel()
	m.until(waiting, func() bool { return !m.nobodyActive() || !m.anyOther(joins) })

	m.setPhase(datadir.Stopping)
	end, _ := ctx.Deadline()
	waiting, cancel = context.WithTimeout(ctx, time.Until(end)/2)
	defer cancel()
	m.until(waiting, func() bool {
		return !m.anyOther(func(o roster.Record, h heard) bool { return h.invited && joins(o, h) })
	})
}

// announceLeaving tells the others that this node was told to leave.
func (m *Members) announceLeaving() {
	m.mu.Lock()
	m.folder.status.Leaves = true
	m.roster.WillLeave()
	others := m.roster.Others()
	m.mu.Unlock()
	for i := range others {
		m.swapStatusSoon(&others[i])
	}
}

// linger goes on serving until all members were told to leave, or no further one was for lingerFor.
func (m *Members) linger(ctx context.Context) {
	cannotSave := func(o roster.Record, _ heard) bool { return o.State == roster.Active && o.Folder == 0 }
	told, since := 0, m.Clock.Uptime()
	m.until(ctx, func() bool {
		if count := m.toldToLeave(); count > told {
			told, since = count, m.Clock.Uptime()
		}
		return m.allLeave() || m.anyOther(cannotSave) || m.Clock.Uptime() >= since+lingerFor
	})
}

// toldToLeave counts the others that have announced it.
func (m *Members) toldToLeave() (count int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, h := range m.folder.heard {
		if h.Leaves {
			count++
		}
	}
	return count
}

// allLeave reports whether no member stays.
func (m *Members) allLeave() bool {
	stays := func(o roster.Record, h heard) bool { return o.State == roster.Active && !h.Leaves && !h.handsOver }
	return m.Self().Together || !m.anyOther(stays)
}

// unfit counts the entries for which this node has had no room, and a few that have ended during a take.
func (m *Members) unfit() uint64 { return m.Store.Stats().Owned.Evictions + m.Slots.Lacked() }

// logUnfit says what a handover to this node has cost, once no member hands over any more, or at the end. mu is held.
func (m *Members) logUnfit(end bool) {
	f := &m.folder
	for _, h := range f.heard {
		if h.handsOver && !end {
			return
		}
	}
	if f.takingOver {
		st := m.Store.Stats()
		if count := m.unfit() - f.unfitBefore; count > 0 && st.Bytes > st.Budget/2 {
			m.Log.Warn("cluster: Memory is full: entries were dropped while members handed theirs over", "entries", count)
		}
	}
	f.takingOver = false
}
