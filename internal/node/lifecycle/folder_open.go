package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/datadir"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/node/tasks"
)

// A starting node has decided with which memory it serves. It takes over the needs and the history of that memory, and
// then opens its folder. The roster's lock is held for the functions above open.

// join takes over what the members know.
func (r *restart) join(others []datadir.Status, now time.Duration) {
	rs := r.restarts
	serving := slices.DeleteFunc(slices.Clone(others), func(o datadir.Status) bool { return o.Phase < datadir.Serving })
	rs.ledger = datadir.NewLedger(rs.status.Folder) // an earlier attempt may have seen other members
	for i := range serving {
		if i == 0 {
			rs.ledger.Inherit(&serving[i].History, now)
		} else {
			rs.ledger.Meet(&serving[i].History, now)
		}
	}
	r.inheritNeeds(serving, now)
	hasTakenOver := func(o datadir.Status) bool { return o.Lineage != 0 && o.Lineage == rs.status.Lineage }
	if rs.status.Stage != datadir.Saved && !slices.ContainsFunc(serving, hasTakenOver) {
		rs.status.LoseMemory()
	}
	rs.ledger.Came(&rs.status.Note)
	rs.ledger.Member(datadir.Need{Name: rs.status.Name, Folder: rs.status.Folder, Run: rs.status.Run + 1})
	for i := range serving {
		rs.status.Lineage = max(rs.status.Lineage, serving[i].Lineage)
		rs.status.Era = max(rs.status.Era, serving[i].Era)
	}
}

// begin starts a cluster without entries. With DataTrust or the fence it will merge the files that come later.
func (r *restart) begin(ro *roster.Roster, d datadir.Decision, others []datadir.Status, now time.Duration) {
	rs := r.restarts
	r.inheritNeeds(append(others, rs.folderStatus(ro)), now)
	rs.status.LoseMemory()
	rs.status.NameLineage()
	r.beginEra(others)
	rs.ledger = datadir.NewLedger(rs.status.Folder)
	for _, former := range ro.Formers() {
		if former.Stopped {
			rs.outcome.Stopped = append(rs.outcome.Stopped, former.Name)
		}
	}
	if r.DataTrust > 0 || r.Fence > 1 { // the missing nodes may be a quorum
		rs.ledger.Expect(d.Missing, datadir.Skipped, now)
	}
	if r.DataTrust > 0 {
		rs.ledger.ExpectAny(r.Clock.Present(), now, r.DataTrust)
	}
}

// resume starts a cluster from the files.
func (r *restart) resume(ro *roster.Roster, d datadir.Decision, others []datadir.Status, now time.Duration) {
	rs := r.restarts
	// The files name all that was known at the stop. An older note may know less.
	files := slices.DeleteFunc(append(slices.Clone(others), rs.folderStatus(ro)), func(o datadir.Status) bool { return o.Stage != datadir.Saved })
	r.inheritNeeds(files, now)
	ro.Await(d.With)
	r.beginEra(others)
	rs.ledger = datadir.NewLedger(rs.status.Folder)
	if rs.status.Stage != datadir.Saved {
		rs.status.LoseMemory()
		return
	}
	hasLineage := func(x datadir.Need) bool { return !rs.status.Lacks(x) }
	if slices.ContainsFunc(d.Trusted, hasLineage) { // the missing nodes may go on with the old one
		rs.status.Lineage = 0
	}
	rs.status.NameLineage()
	if !overridden(files) {
		rs.ledger.Inherit(&rs.status.History, now-r.Folder.Age())
	}
	for i := range others { // their runs have ended with this stop, and the rule has judged them
		rs.ledger.Resumed(&others[i].Note)
	}
	r.useFile(d, others, now)
}

// beginEra gives the cluster an era above those of all files.
func (r *restart) beginEra(others []datadir.Status) {
	era := r.restarts.status.Era
	for i := range others {
		era = max(era, others[i].Era)
	}
	r.restarts.status.Era = max(era+1, r.Clock.Present())
}

// useFile notes what the use of the file rests on.
func (r *restart) useFile(d datadir.Decision, others []datadir.Status, now time.Duration) {
	rs := r.restarts
	rs.restoredAt = min(max(rs.status.Clock, hlc.At(rs.status.At)), r.Clock.Present())
	rs.ledger.Learn(&rs.status.History, now-r.Folder.Age())
	found, _ := r.Folder.Found()
	withFiles := slices.DeleteFunc(slices.Clone(d.Missing), func(x datadir.Need) bool { return !found.MayHaveFile(x) || found.Skipped(x) })
	rs.ledger.Expect(withFiles, datadir.Late, now)
	rs.ledger.Trust(d.Trusted, rs.restoredAt, found.Era, now)
	for i := range others {
		if o := &others[i]; slices.Contains(d.Keepers, o.Folder) {
			r.missed = append(r.missed, found.Missed(&o.History))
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
		if !overridden(from) && (s.Phase >= datadir.Serving || !r.overridesAside) {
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
	if r.image != nil {
		r.logUse(d)
		for _, missed := range r.missed {
			r.restarts.dropMissed(missed)
		}
	}
	unused := r.restarts.Outcome().Fault
	usesAside, unreadable := r.loadAside(ctx)
	r.noteDecision(d, usesAside, unreadable)
	r.restarts.swapStatusWithAll(ctx) // they learn with which memory this node comes, before it counts a run
	r.restarts.dropDoubted()

	last := members.Query(r.Members, func(*roster.Roster) datadir.Note { return r.restarts.status.Note })
	if err := r.Folder.Void(&last, unused); err != nil {
		return fmt.Errorf("cluster: DataDir cannot be marked as used: %w", err)
	}
	restored := 0
	if r.image != nil {
		restored = r.restore(usesAside)
	}
	aside := r.keepAside()
	r.Members.Locked(func(*roster.Roster) { r.restarts.outcome.Restored, r.restarts.outcome.Aside = restored, aside })
	return nil
}

// noteDecision logs why entries are missing, and keeps that for the status. unreadable is why the override has no effect.
func (r *restart) noteDecision(d datadir.Decision, usesAside bool, unreadable *datadir.Fault) {
	rs := r.restarts
	var fault *datadir.Fault
	r.Members.Locked(func(*roster.Roster) {
		fault = rs.outcome.Fault
		rs.skipped = fault == nil && d.Step == datadir.Begin && len(d.Missing) > 0
		if rs.skipped {
			fault = datadir.GaveUp(d.Missing)
		}
		rs.outcome.Fault, rs.outcome.Joined = cmp.Or(unreadable, fault), d.Step == datadir.Join
		if usesAside && (fault == nil || fault.Cause == datadir.Crashed || rs.skipped) { // no later file is lost
			rs.outcome.Fault = nil
		}
		rs.late.onlyAside = usesAside && rs.status.Stage != datadir.Saved
		rs.compareHistories()
	})
	if fault != nil && usesAside {
		r.Log.Warn("cluster: the entries of the last run are not restored: "+fault.Why, "cause", string(fault.Cause))
	} else if fault != nil {
		r.Log.Warn("cluster: starting without saved entries: "+fault.Why, "cause", string(fault.Cause))
	}
}

// loadAside adds the entries of the file that was set aside, if the override names it.
func (r *restart) loadAside(ctx context.Context) (loaded bool, unreadable *datadir.Fault) {
	if !r.overridesAside {
		return false, nil
	}
	name, _ := r.Folder.Aside()
	image := r.image
	if image == nil {
		image = datadir.NewImage(r.restarts.memory())
	}
	if fault := r.Folder.LoadAside(ctx, image); fault != nil {
		r.Log.Error("cluster: DataOverride has no effect: "+fault.Why, "file", name)
		if r.image == nil {
			image.Drop()
		}
		return false, fault
	}
	r.image = image
	r.Log.Warn("cluster: the file that was set aside is used, so values that were deleted since may be back", "file", name)
	return true, nil
}

// restore gives the slots their copies, and returns the number of values.
func (r *restart) restore(usesAside bool) (values int) {
	values = r.image.Restore()
	r.Log.Info("cluster: entries are restored from the data folder", "entries", values)
	if r.image.TooLarge > 0 {
		r.Log.Warn("cluster: saved values are over MaxValue, and are dropped", "entries", r.image.TooLarge)
	}
	if len(r.keepers) > 0 || usesAside {
		r.Members.Locked(func(*roster.Roster) {
			r.restarts.merging = &merging{image: r.image, keepers: r.keepers, resumes: r.restarts.status.Phase == datadir.Resuming}
		})
	}
	return values
}

// asideAtLeast is how long a node keeps a file that has expired by its clock, which may be wrong after a boot.
const asideAtLeast = 10 * time.Minute

// keepAside returns the name of the file that is set aside, if there is one, and removes that file when it expires.
func (r *restart) keepAside() string {
	rs := r.restarts // so that the goroutine does not keep the image
	name, left := rs.Folder.Aside()
	if name == "" {
		return ""
	}
	left = max(left, asideAtLeast)
	rs.Log.Warn("cluster: an unused file is set aside: a later start with -data-override (Config.DataOverride) and its name "+
		"brings its entries back, once, and may undo deletions since then", "file", name, "for", left.Round(time.Minute))
	rs.Tasks.Go(func(ctx context.Context) { // ends with the file
		for left > 0 && ctx.Err() == nil {
			tasks.Sleep(ctx, left)
			_, left = rs.Folder.Aside()
		}
		if ctx.Err() != nil {
			return
		}
		if err := rs.Folder.RemoveAside(); err != nil {
			rs.Log.Warn("cluster: an expired file cannot be removed from DataDir", "file", name, "err", err)
			return
		}
		rs.Members.Locked(func(*roster.Roster) { rs.outcome.Aside = "" })
	})
	return name
}

func (r *restart) logUse(d datadir.Decision) {
	if len(d.Missing)+len(d.Trusted) > 0 {
		without := datadir.Names(slices.Concat(d.Missing, d.Trusted))
		r.Log.Warn("cluster: using the file without nodes that stopped with this one: their files are merged if they come", "nodes", strings.Join(without, ","))
	}
}
