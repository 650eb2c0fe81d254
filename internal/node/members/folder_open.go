package members

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/datadir"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/node/tasks"
)

// A starting node has decided with which memory it serves. It takes over the needs and the history of that memory, and
// then opens its folder. Members.mu is held for the functions above open.

// join takes over what the members know.
func (r *restart) join(others []datadir.Status, now time.Duration) {
	rs := r.restarts
	members := slices.DeleteFunc(slices.Clone(others), func(o datadir.Status) bool { return o.Phase < datadir.Serving })
	rs.ledger = datadir.NewLedger(rs.status.Folder) // an earlier attempt may have seen other members
	for i := range members {
		if i == 0 {
			rs.ledger.Inherit(&members[i].History, now)
		} else {
			rs.ledger.Meet(&members[i].History, now)
		}
	}
	r.inheritNeeds(members, now)
	hasTakenOver := func(o datadir.Status) bool { return o.Lineage != 0 && o.Lineage == rs.status.Lineage }
	if rs.status.Stage != datadir.Saved && !slices.ContainsFunc(members, hasTakenOver) {
		rs.status.LoseMemory()
	}
	for i := range members {
		rs.status.Lineage = max(rs.status.Lineage, members[i].Lineage)
		rs.status.Era = max(rs.status.Era, members[i].Era)
	}
}

// begin starts a cluster without entries. With DataTrust it will merge the files that come later.
func (r *restart) begin(d datadir.Decision, others []datadir.Status, now time.Duration) {
	rs := r.restarts
	r.inheritNeeds(append(others, rs.folderStatus()), now)
	rs.status.LoseMemory()
	rs.status.NameLineage()
	r.beginEra(others)
	rs.ledger = datadir.NewLedger(rs.status.Folder)
	if r.m.DataTrust > 0 {
		rs.ledger.Expect(d.Missing, datadir.Skipped, now)
		rs.ledger.ExpectAny(r.m.Clock.Present(), now, r.m.DataTrust)
	}
}

// resume starts a cluster from the files.
func (r *restart) resume(d datadir.Decision, others []datadir.Status, now time.Duration) {
	rs := r.restarts
	// The files name all that was known at the stop. An older note may know less.
	files := slices.DeleteFunc(append(slices.Clone(others), rs.folderStatus()), func(o datadir.Status) bool { return o.Stage != datadir.Saved })
	r.inheritNeeds(files, now)
	r.m.roster.Await(d.With)
	r.beginEra(others)
	rs.ledger = datadir.NewLedger(rs.status.Folder)
	if rs.status.Stage != datadir.Saved {
		rs.status.LoseMemory()
		return
	}
	rs.status.NameLineage()
	if !overridden(files) {
		rs.ledger.Inherit(&rs.status.History, now-r.m.Folder.Age())
	}
	r.useFile(d, others, now)
}

// beginEra gives the cluster an era above those of all files.
func (r *restart) beginEra(others []datadir.Status) {
	era := r.restarts.status.Era
	for i := range others {
		era = max(era, others[i].Era)
	}
	r.restarts.status.Era = max(era+1, r.m.Clock.Present())
}

// useFile notes what the use of the file rests on.
func (r *restart) useFile(d datadir.Decision, others []datadir.Status, now time.Duration) {
	rs := r.restarts
	rs.restoredAt = min(max(rs.status.Clock, hlc.At(rs.status.At)), r.m.Clock.Present())
	rs.ledger.Learn(&rs.status.History, now-r.m.Folder.Age())
	rs.ledger.Expect(d.Missing, datadir.Late, now)
	found, _ := r.m.Folder.Found()
	rs.ledger.Trust(d.Trusted, rs.restoredAt, found.Era, now)
	r.missed = datadir.Missed{Era: found.Era, Version: math.MaxUint64}
	for i := range others {
		if o := &others[i]; slices.Contains(d.Keepers, o.Folder) {
			r.missed.Merge(&o.Listed)
			if o.Phase != datadir.Going { // a node that is still joining has nothing yet
				r.keepers = append(r.keepers, o.ID)
			}
		}
	}
}

// overridden reports whether an operator has said that the missing nodes are gone.
func overridden(list []datadir.Status) bool {
	return slices.ContainsFunc(list, func(s datadir.Status) bool { return s.Overridden && s.Phase < datadir.Serving })
}

// inheritNeeds makes this node need what others need.
func (r *restart) inheritNeeds(from []datadir.Status, now time.Duration) {
	for _, s := range from {
		if !overridden(from) {
			r.restarts.needs.Inherit(s.Needs, now-s.Age)
		}
		if s.Phase < datadir.Serving && s.Run > 0 { // its last run has ended, whatever the notes say
			r.restarts.needs.Inherit([]datadir.Need{{Name: s.Name, Folder: s.Folder, Run: s.Run, Fate: datadir.Stopped, For: datadir.NeededFor}}, now)
		}
	}
}

// open voids the folder, gives the slots their copies if there are any, and says what has become of the file.
func (r *restart) open(ctx context.Context, d datadir.Decision) error {
	if d.Step == datadir.Join {
		r.restarts.setPhase(datadir.Going)
	}
	outcome := r.restarts.Outcome()
	outcome.Joined = d.Step == datadir.Join
	if r.image != nil {
		r.logUse(d)
		r.restarts.dropMissed(&r.missed)
	}
	usesAside := r.loadAside(ctx)
	last := Query(r.m, func(*roster.Roster) datadir.Note { return r.restarts.status.Note })
	if err := r.m.Folder.Void(&last, outcome.Fault); err != nil {
		return fmt.Errorf("cluster: DataDir cannot be marked as used: %w", err)
	}
	skipped := outcome.Fault == nil && d.Step == datadir.Begin && len(d.Missing) > 0
	if skipped {
		outcome.Fault = datadir.GaveUp(d.Missing)
	}
	if r.image != nil {
		outcome.Restored = r.restore(usesAside)
	}
	outcome.Aside = r.keepAside()
	r.logFault(outcome, usesAside)
	if usesAside {
		outcome.Fault = nil
	}
	r.m.mu.Lock()
	r.restarts.outcome, r.restarts.skipped = outcome, skipped
	r.restarts.compareHistories()
	r.m.mu.Unlock()
	r.restarts.swapStatusWithAll(ctx) // they learn with which memory this node comes, before it serves
	r.restarts.dropDoubted()
	return nil
}

// loadAside adds the entries of the file that was set aside, if the override names it.
func (r *restart) loadAside(ctx context.Context) (loaded bool) {
	if !r.m.Folder.NamesAside() {
		return false
	}
	name, _ := r.m.Folder.Aside()
	image := r.image
	if image == nil {
		image = datadir.NewImage(r.restarts.memory())
	}
	if fault := r.m.Folder.LoadAside(ctx, image); fault != nil {
		r.m.Log.Error("cluster: DataOverride has no effect: "+fault.Why, "file", name)
		if r.image == nil {
			image.Drop()
		}
		return false
	}
	r.image = image
	r.m.Log.Warn("cluster: the file that was set aside is used, so values that were deleted since may be back", "file", name)
	return true
}

// restore gives the slots their copies, and returns the number of values.
func (r *restart) restore(usesAside bool) (values int) {
	values = r.image.Restore()
	r.m.Log.Info("cluster: entries are restored from the data folder", "entries", values)
	if r.image.TooLarge > 0 {
		r.m.Log.Warn("cluster: saved values are over MaxValue, and are dropped", "entries", r.image.TooLarge)
	}
	if len(r.keepers) > 0 || usesAside {
		r.m.mu.Lock()
		defer r.m.mu.Unlock()
		r.restarts.merging = &merging{image: r.image, keepers: r.keepers, resumes: r.restarts.status.Phase == datadir.Resuming}
	}
	return values
}

// keepAside returns the name of the file that is set aside, if there is one, and removes that file when it expires.
func (r *restart) keepAside() string {
	name, left := r.m.Folder.Aside()
	if name == "" {
		return ""
	}
	m := r.m                               // and not the image
	m.Tasks.Go(func(ctx context.Context) { // ends with the file
		if tasks.Sleep(ctx, left); ctx.Err() != nil {
			return
		}
		if err := m.Folder.RemoveAside(); err != nil {
			m.Log.Warn("cluster: an expired file cannot be removed from DataDir", "file", name, "err", err)
			return
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.Restarts.outcome.Aside = ""
	})
	return name
}

func (r *restart) logUse(d datadir.Decision) {
	if len(d.Missing)+len(d.Trusted) > 0 {
		without := datadir.Names(slices.Concat(d.Missing, d.Trusted))
		r.m.Log.Warn("cluster: using the file without nodes that stopped with this one: their files are merged if they come", "nodes", strings.Join(without, ","))
	}
}

func (r *restart) logFault(outcome Restart, usesAside bool) {
	if f := outcome.Fault; f != nil && usesAside {
		r.m.Log.Warn("cluster: the entries of the last run are not restored: "+f.Why, "cause", string(f.Cause))
	} else if f != nil {
		r.m.Log.Warn("cluster: starting without saved entries: "+f.Why, "cause", string(f.Cause))
	}
	if outcome.Aside == "" {
		return
	}
	_, left := r.m.Folder.Aside()
	r.m.Log.Warn("cluster: an unused file is set aside: a later start with -data-override (Config.DataOverride) and its name "+
		"brings its entries back, once, and may undo deletions since then", "file", outcome.Aside, "for", left.Round(time.Minute))
}
