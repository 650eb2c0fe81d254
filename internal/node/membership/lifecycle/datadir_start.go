package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/membership/restart"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/datadir"
)

const (
	askEvery    = 50 * time.Millisecond // the pause between two rounds of status requests
	searchEvery = 2 * time.Second       // the pause between two searches for the seeds
)

// opener is the state of one call of openWithDataDir. Only that call's goroutine uses it.
type opener struct {
	*Restarts
	image    *datadir.Image  // nil unless a snapshot is loaded
	waiting  restart.Waiting // what the node waits for, as last passed to report
	searched time.Duration
}

func (rs *Restarts) hasSnapshot() bool   { return ask(rs, (*restart.Machine).HasSnapshot) }
func (rs *Restarts) expectsOthers() bool { return ask(rs, (*restart.Machine).ExpectsOthers) }

// openWithDataDir returns when the node may turn active, and its snapshot is marked as used. It returns early with again
// set if a cluster serves and the node has yet to copy its future slots. The caller must then start the join over.
func (rs *Restarts) openWithDataDir(ctx context.Context) (again bool, err error) {
	if rs.cfg.Dir == nil {
		return false, nil
	}
	r := &opener{Restarts: rs}
	defer r.report(restart.Waiting{})
	rs.tell((*restart.Machine).Prepared)
	for ctx.Err() == nil {
		rs.tell((*restart.Machine).BeginRound)
		answered := rs.swapStatusWithAll(ctx)
		wrongAge, early := rs.cfg.Dir.CheckAge()
		d := ask(rs, func(m *restart.Machine) restart.Decision { return m.Decide(answered, wrongAge, early) })
		switch d.Step {
		case restart.Wait:
			r.wait(ctx, d.Waiting)
		case restart.Refuse:
			r.dropImage()
		case restart.Renumber:
			r.dropImage()
			rs.cfg.Steps.AdvanceRestart(func() { rs.present().Renumber(datadir.NewManifest(rs.cfg.Name)) })
			rs.cfg.Log.Warn("cluster: another node has a copy of this data directory, so this one gets a new ID: leave it out of images and backups")
		case restart.Load:
			r.report(restart.Waiting{})
			image, fault := rs.cfg.Dir.Load(ctx, rs.memory())
			r.image = image
			rs.tell(func(m *restart.Machine) { m.Loaded(fault) })
		case restart.Prepare:
			r.exchangeWithAll(ctx) // Join tries again if that fails
			return true, nil
		case restart.Inform:
			byAll := r.exchangeWithAll(ctx)
			rs.tell(func(m *restart.Machine) { m.Informed(byAll) })
			tasks.Sleep(ctx, askEvery)
		case restart.Open:
			return false, r.open(ctx, d)
		}
	}
	switch {
	case r.waiting.Clock:
		return false, fmt.Errorf("cluster: the node still waits for its clock to be set: %w", context.Cause(ctx))
	case len(r.waiting.Nodes) > 0:
		return false, fmt.Errorf("cluster: the node still waits for %s: %w", strings.Join(r.waiting.Nodes, ", "), context.Cause(ctx))
	}
	return false, rs.joiner.notJoined(ctx)
}

// exchangeWithAll fetches the member list and the clears from every other node, and reports whether all have answered.
func (r *opener) exchangeWithAll(ctx context.Context) bool {
	var failed atomic.Bool
	tasks.Each(slices.Values(r.cfg.Members.Others()), func(o roster.Record) {
		if p := r.cfg.Peers.Get(o.ID); p != nil && r.cfg.Members.Exchange(ctx, p) != nil {
			failed.Store(true)
		}
	})
	return !failed.Load()
}

func (r *opener) dropImage() {
	if r.image != nil {
		r.image.Drop()
		r.image = nil
	}
}

// wait pauses between two rounds of status requests. It reports what the node waits for, and searches the seeds now and then.
func (r *opener) wait(ctx context.Context, w restart.Waiting) {
	// A wait without a reason is brief. Keep the last report then, because its reason may be back in the next round.
	if w.Clock || len(w.Nodes) > 0 {
		r.report(w)
	}
	// Keep searching, because a needed node that has no Join setting does not look for this one.
	if now := r.cfg.Clock.Uptime(); now >= r.searched+searchEvery {
		r.searched = now
		r.cfg.Members.Gossip().Search()
	}
	tasks.Sleep(ctx, askEvery)
}

// report tells the log and the application what the node waits for, whenever that changes.
func (r *opener) report(w restart.Waiting) {
	if w.Clock == r.waiting.Clock && w.Trusted == r.waiting.Trusted && slices.Equal(w.Nodes, r.waiting.Nodes) {
		return
	}
	r.waiting = w
	if !w.Clock && len(w.Nodes) == 0 {
		r.cfg.Waits(restart.Waiting{})
		return
	}
	args := []any{"for", w.Left.Round(time.Second)}
	if w.SnapshotID != "" {
		then := "sets its snapshot aside"
		if w.Trusted {
			then = "serves with its snapshot"
		}
		args = append(args, "file", w.SnapshotID, "then", then)
	}
	r.cfg.Waits(w)
	if w.Clock {
		r.cfg.Log.Warn("cluster: waiting for the clock to be set: the snapshot is from the future", args...)
		return
	}
	r.cfg.Log.Warn("cluster: waiting for the nodes that stopped with this one", append([]any{"nodes", strings.Join(w.Nodes, ",")}, args...)...)
}

// open marks the snapshot as used, restores the slots if a snapshot is loaded, and logs the outcome.
func (r *opener) open(ctx context.Context, d restart.Decision) error {
	if len(d.Without) > 0 {
		r.cfg.Log.Warn("cluster: using the snapshot without nodes that stopped with this one: their snapshots are merged if they come", "nodes", strings.Join(d.Without, ","))
	}
	usesAside, unreadable := r.loadAside(ctx)
	fault := ask(r.Restarts, func(m *restart.Machine) *datadir.Fault { return m.Opening(d, usesAside, unreadable) })
	if fault != nil && usesAside {
		r.cfg.Log.Warn("cluster: the entries of the last run are not restored: "+fault.Why, "cause", string(fault.Cause))
	} else if fault != nil {
		r.cfg.Log.Warn("cluster: starting without saved entries: "+fault.Why, "cause", string(fault.Cause))
	}
	// The other nodes must learn which data this node brings, before MarkUsed increments its run number.
	r.swapStatusWithAll(ctx)

	last := ask(r.Restarts, (*restart.Machine).Manifest)
	if err := r.cfg.Dir.MarkUsed(&last, d.Unused); err != nil {
		return fmt.Errorf("cluster: DataDir cannot be marked as used: %w", err)
	}
	if r.image != nil {
		r.restore(usesAside)
	}
	r.keepAside()
	return nil
}

// loadAside adds the entries of the set-aside snapshot to r.image, if DataOverride selects that snapshot.
func (r *opener) loadAside(ctx context.Context) (loaded bool, unreadable *datadir.Fault) {
	if !r.cfg.Dir.NamesAside() {
		return false, nil
	}
	name, _ := r.cfg.Dir.Aside()
	image := r.image
	if image == nil {
		image = datadir.NewImage(r.memory())
	}
	if fault := r.cfg.Dir.LoadAside(ctx, image); fault != nil {
		r.cfg.Log.Error("cluster: DataOverride has no effect: "+fault.Why, "file", name)
		if r.image == nil {
			image.Drop()
		}
		return false, fault
	}
	r.image = image
	r.cfg.Log.Warn("cluster: the snapshot that was set aside is used, so values that were deleted since may be back", "file", name)
	return true, nil
}

// restore hands the loaded snapshot's entries to the slots, and records whether the cluster still has to merge them.
func (r *opener) restore(usesAside bool) {
	values := r.image.Restore()
	r.cfg.Log.Info("cluster: entries are restored from the data directory", "entries", values)
	if r.image.TooLarge > 0 {
		r.cfg.Log.Warn("cluster: saved values are over MaxValue, and are dropped", "entries", r.image.TooLarge)
	}
	r.tell(func(m *restart.Machine) {
		if m.Restored(values, usesAside) {
			r.unmerged = r.image
		}
	})
}

// asideAtLeast is the least time for which a starting node keeps a set-aside snapshot, even an expired one, because the
// clock may be wrong after a boot.
const asideAtLeast = 10 * time.Minute

// keepAside reports the set-aside snapshot to the operator, if there is one, and deletes it in the background when it expires.
func (rs *Restarts) keepAside() {
	name, left := rs.cfg.Dir.Aside()
	if name == "" {
		return
	}
	rs.tell(func(m *restart.Machine) { m.SetAside(name) })
	left = max(left, asideAtLeast)
	rs.cfg.Log.Warn("cluster: an unused file is set aside: a later start with -data-override (Config.DataOverride) and its name "+
		"brings its entries back, once, and may undo deletions since then", "file", name, "for", left.Round(time.Minute))
	rs.cfg.Tasks.Go(func(ctx context.Context) { // ends when the snapshot expires, or with the node
		for left > 0 && ctx.Err() == nil {
			tasks.Sleep(ctx, left)
			_, left = rs.cfg.Dir.Aside()
		}
		if ctx.Err() != nil {
			return
		}
		if err := rs.cfg.Dir.RemoveAside(); err != nil {
			rs.cfg.Log.Warn("cluster: an expired file cannot be removed from DataDir", "file", name, "err", err)
			return
		}
		rs.tell(func(m *restart.Machine) { m.SetAside("") })
	})
}

// hasMerged reports whether the cluster has merged this node's restored snapshot, or no merge was needed.
func (rs *Restarts) hasMerged() bool {
	image := ask(rs, func(*restart.Machine) *datadir.Image { return rs.unmerged })
	if image != nil && !image.Merged() {
		return false
	}
	rs.tell(func(m *restart.Machine) {
		m.Merged()
		rs.unmerged = nil
	})
	return true
}
