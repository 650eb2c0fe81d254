package members

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster/internal/datadir"
	"github.com/peercache/peercache/cluster/internal/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// Farewell returns the nodes that this one needs, and whether it is among the last: no member can confirm a write any more.
// Call it after HandOver and before SayGoodbye, because a member may confirm writes without this node after that.
func (m *Members) Farewell(ctx context.Context) (needs []datadir.Need, last bool) {
	m.until(ctx, func() bool { return !m.Authority.Behind() })
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.Clock.Uptime()
	m.trackFolders(now)
	m.logUnfit(true)
	last = m.roster.Self().State == roster.Leaving && len(m.View().Table.Active) == 0 && !m.Authority.Behind()
	for _, o := range m.roster.Others() {
		last = last && o.State != roster.Active
		if o.State == roster.Joining && o.Folder != 0 { // it must not have served in this run
			m.folder.needs.Inherit([]datadir.Need{{Name: o.Name, Folder: o.Folder, Run: o.Run - 1, Fate: datadir.Stopped, For: datadir.NeededFor}}, now)
		}
	}
	return m.folder.needs.List(m.folder.status.Folder, now), last
}

// noteLeaving notes that a member has begun to leave.
func (m *Members) noteLeaving(id protocol.Member) {
	if m.Folder == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.folder.heard[id]
	h.leaves = true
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
// And it lets those turn active that it has told to join. Otherwise they would find nobody, and serve without entries.
func (m *Members) prepareWithFolder(ctx context.Context) {
	stays := func(o roster.Record, h heard) bool { return o.State == roster.Active && !h.leaves }
	joins := func(o roster.Record, _ heard) bool { return o.State == roster.Joining }
	waiting, cancel := context.WithTimeout(ctx, joinerFor)
	defer cancel()
	m.until(waiting, func() bool { return !m.nobodyActive() || !m.anyOther(joins) })

	preparing, cancel := context.WithCancel(ctx)
	var prepared sync.WaitGroup
	prepared.Go(func() { // ends with preparing
		defer cancel()
		m.prepareOthers(preparing)
	})
	m.until(preparing, func() bool { return !m.anyOther(stays) })
	cancel()
	prepared.Wait()

	m.setPhase(datadir.Stopping)
	end, _ := ctx.Deadline()
	waiting, cancel = context.WithTimeout(ctx, time.Until(end)/2)
	defer cancel()
	m.until(waiting, func() bool {
		return !m.anyOther(func(o roster.Record, h heard) bool { return h.invited && joins(o, h) })
	})
}

// unfit counts the entries for which this node has had no room, and a few that have ended during a take.
func (m *Members) unfit() uint64 { return m.Store.Stats().Owned.Evictions + m.Slots.Lacked() }

// logUnfit says what a handover to this node has cost, once no member hands over any more, or at the end. mu is held.
func (m *Members) logUnfit(end bool) {
	f := &m.folder
	for _, h := range f.heard {
		if h.leaves && !end {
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
