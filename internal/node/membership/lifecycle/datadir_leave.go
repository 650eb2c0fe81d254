package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/membership/restart"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/protocol"
)

// A node with a data directory stops in two calls. Between them it still serves, and runs the application's functions.
//
// HandOver first waits, so that members that are stopped together learn of each other. Then it hands the entries over to
// the members that stay. If none stays, all leave together, and each keeps its entries.
//
// Stop collects what the next start must know, sends the leave notice, closes the connections, saves what the node still
// has, and logs the result.

// HandOver is Leaver.HandOver for a node with a data directory. ctx must have a deadline.
func (rs *Restarts) HandOver(ctx context.Context) error {
	if rs.cfg.Steps.QuitJoining() {
		return nil
	}
	rs.linger(ctx)
	awaiting, stopAwaiting := halfOf(ctx) // the other half of the time is kept for saving the snapshot
	defer stopAwaiting()
	rs.leaver.awaitSuccessor(awaiting)

	preparing, cancel := context.WithCancel(ctx)
	var prepared sync.WaitGroup
	allLeave := func() bool { return ask(rs, (*restart.Machine).AllLeave) }
	if !allLeave() {
		prepared.Go(func() { // ends with preparing
			defer cancel()
			rs.leaver.prepareOthers(preparing)
		})
	}
	rs.cfg.Members.Until(preparing, allLeave)
	cancel()
	prepared.Wait()
	rs.leaver.awaitSuccessor(awaiting)

	rs.cfg.Steps.AdvanceRestart(func() { rs.present().Leave() })
	return rs.leaver.becomeLeaving(ctx, awaiting)
}

// linger delays the leave, so that joining nodes can finish and members that stop together learn of each other. The node
// serves meanwhile. restart.Machine.NextWait defines the waits.
func (rs *Restarts) linger(ctx context.Context) {
	isOver := func() bool {
		successors := rs.leaver.successors()
		return ask(rs, func(m *restart.Machine) bool { return m.WaitIsOver(successors) })
	}
	for range restart.Waits {
		limit := ask(rs, func(m *restart.Machine) time.Duration { return m.NextWait(timeLeft(ctx)) })
		waiting, cancel := context.WithTimeout(ctx, limit)
		rs.cfg.Members.Until(waiting, isOver)
		cancel()
	}
}

// Node is what Stop needs of the node.
type Node struct {
	DataDir     string // the path as the application has configured it
	HasServed   func() bool
	RefuseCalls func()
	HangUp      func() // closes the connections, so that no other node reaches this one
	LogGivenUp  func() // logs a warning about the entries that were not handed over
}

var errNotLast = errors.New("cluster: entries were not handed over, and another member may still serve")

// Stop finishes leaving after HandOver, whose error is handover, and returns the result of both. It saves the remaining
// entries once no other node can reach this one. It calls node.LogGivenUp, unless the node is among the last to leave and
// has saved its entries.
func (rs *Restarts) Stop(ctx context.Context, handover error, node Node) error {
	farewell := rs.farewell(ctx)
	node.RefuseCalls()
	rs.leaver.AnnounceLeave(ctx)
	node.HangUp()

	var memory *datadir.Memory
	if farewell.Saves {
		memory = new(rs.memory())
		rs.saving.Store(farewell.Last)
	}
	if farewell.Last && !errors.Is(handover, errAwaited) {
		handover = nil
	} else if handover == nil && node.HasServed() && rs.cfg.Slots.Held() > 0 {
		handover = errNotLast
	}
	saved, err := rs.cfg.Dir.Leave(farewell.Needs, farewell.History, memory)
	rs.cfg.Dir.Close()
	if err != nil {
		err = fmt.Errorf("cluster: not saved in DataDir %s: %w", node.DataDir, err)
	}

	if saved.SnapshotID != "" {
		rs.logSaved(saved, farewell.Needs)
		if handover != nil {
			handover = fmt.Errorf("%w; the snapshot is saved, but members that go on serving will not use it", handover)
		}
	}
	if !farewell.Last || err != nil {
		node.LogGivenUp()
	}
	return errors.Join(handover, err)
}

// Saving reports whether the node is among the last to leave, and has begun to write its snapshot.
func (rs *Restarts) Saving() bool { return rs.saving.Load() }

// farewell returns what this node writes into its data directory. After a pause, it first waits until the node has caught up.
func (rs *Restarts) farewell(ctx context.Context) restart.Farewell {
	rs.cfg.Members.Until(ctx, func() bool { return !rs.cfg.Authority.Behind() })
	rs.cfg.Members.HearLeaveNotices()
	return ask(rs, func(m *restart.Machine) restart.Farewell {
		if rs.takingOver {
			rs.logUnfit()
		}
		if m.AbandonMerge() {
			rs.dropUnmerged()
		}
		return m.Farewell(rs.cfg.Authority.Behind(), rs.cfg.Slots.Held() > 0)
	})
}

func (rs *Restarts) logSaved(saved datadir.Result, needs []datadir.Need) {
	var all, lost []string
	for _, x := range needs {
		if all = append(all, x.Name); x.Fate == datadir.MayServe {
			lost = append(lost, x.Name)
		}
	}
	slices.Sort(all)
	rs.cfg.Log.Info("cluster: entries are saved in the data directory", "entries", saved.Values, "file", saved.SnapshotID, "needs", strings.Join(all, ","))
	if len(lost) > 0 {
		rs.cfg.Log.Warn("cluster: the snapshot will be used only together with the snapshots of these members, which may still serve", "file", saved.SnapshotID, "lost", strings.Join(lost, ","))
	}
}

// noteLeaving records that a member has begun to leave, and starts counting the entries that this node has no room for.
func (rs *Restarts) noteLeaving(id protocol.Member) {
	if rs.cfg.Dir == nil {
		return
	}
	rs.tell(func(m *restart.Machine) {
		m.HandsOver(id)
		if !rs.takingOver {
			rs.takingOver, rs.unfitBefore = true, rs.unfit()
		}
	})
	rs.cfg.Members.NoteProgress()
}

// unfit counts the entries for which this node has had no room. It also includes a few that ended during a handoff.
func (rs *Restarts) unfit() uint64 {
	return rs.cfg.Store.Stats().Owned.Evictions + rs.cfg.Slots.Lacked()
}

// logUnfit warns if entries were dropped for lack of memory while members handed theirs over. Call it when those handoffs
// are over, or when this node stops. The caller holds the roster's lock.
func (rs *Restarts) logUnfit() {
	rs.takingOver = false
	st := rs.cfg.Store.Stats()
	if count := rs.unfit() - rs.unfitBefore; count > 0 && st.Bytes > st.Budget/2 {
		rs.cfg.Log.Warn("cluster: Memory is full: entries were dropped while members handed theirs over", "entries", count)
	}
}
