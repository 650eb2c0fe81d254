package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/datadir"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
)

// A node with a folder has one more step before it turns active. It asks all others that have a folder for their status,
// and does what datadir.Decide says. It repeats that until it may go on.

const (
	askEvery    = 50 * time.Millisecond // between two rounds of questions
	searchEvery = 2 * time.Second       // between two searches for the seeds
)

var errNoFolder = errors.New("cluster: this node has no data folder")

// Waiting is what a starting node waits for. cluster.DataWaiting explains the fields.
type Waiting struct {
	Nodes   []string
	Clock   bool
	Left    time.Duration
	File    string
	Trusted bool
}

// restart is the state of openWithFolder. Only that goroutine uses it.
type restart struct {
	*Config
	restarts       *Restarts
	image          *datadir.Image
	waiting        Waiting // as last reported
	searched       time.Duration
	overridesAside bool              // an operator brings back a file, and accepts that missing nodes may have served
	informed       bool              // members that serve have told all that they know
	missed         []*datadir.Missed // the listings of the nodes that have served since the file was made
	keepers        []protocol.Member
}

// hasFile reports whether this node has a file that may yet be used.
func (rs *Restarts) hasFile() bool {
	return members.Query(rs.Members, func(*roster.Roster) bool { return rs.status.Stage == datadir.Saved })
}

// expectsOthers reports whether this node's folder makes it wait, so that it need not wait for another to start first.
func (rs *Restarts) expectsOthers() bool {
	return rs.hasFile() || members.Query(rs.Members, func(*roster.Roster) bool { return len(rs.status.Needs) > 0 })
}

// openWithFolder returns when the node may turn active, and its folder is void. If it has yet to prepare for joining a
// cluster that serves, it returns again instead.
func (rs *Restarts) openWithFolder(ctx context.Context) (again bool, err error) {
	if rs.Folder == nil {
		return false, nil
	}
	r := &restart{Config: rs.Config, restarts: rs}
	r.overridesAside = rs.Folder.NamesAside()
	defer r.report(Waiting{})
	prepared := rs.Members.Active() > 0 && !rs.hasFile()
	for ctx.Err() == nil {
		r.beginRound()
		answered := rs.swapStatusWithAll(ctx)
		r.renumberIfCopied()
		if r.awaitsClock() {
			r.wait(ctx, Waiting{Clock: true})
			continue
		}
		switch d := r.decide(answered); d.Step {
		case datadir.Wait:
			prepared = false
			r.wait(ctx, Waiting{Nodes: datadir.Names(d.Missing), Trusted: d.Excused && r.staysTrusted(d)})
		case datadir.Refuse:
			r.refuse(d.Fault)
		case datadir.Load:
			r.report(Waiting{})
			r.load(ctx)
		case datadir.Join:
			if prepared {
				return false, r.open(ctx, d)
			}
			r.exchangeWithAll(ctx) // Join tries again if that fails
			return true, nil
		case datadir.Merge:
			if r.informed {
				return false, r.open(ctx, d)
			}
			r.informed = r.exchangeWithAll(ctx)
			tasks.Sleep(ctx, askEvery)
		default:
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

// beginRound begins the wait, or notes that it is over.
func (r *restart) beginRound() {
	r.Members.Locked(func(*roster.Roster) {
		rs, now := r.restarts, r.Clock.Uptime()
		if rs.status.Phase == datadir.Starting {
			rs.status.Phase, rs.waitEnds = datadir.Waiting, now+r.DataWait
		}
		rs.status.Late = now >= rs.waitEnds
	})
}

// exchangeWithAll learns the members and the clears, and reports whether all have answered.
func (r *restart) exchangeWithAll(ctx context.Context) bool {
	var failed atomic.Bool
	tasks.Each(slices.Values(members.Query(r.Members, (*roster.Roster).Others)), func(o roster.Record) {
		if p := r.Peers.Get(o.ID); p != nil && r.Members.Exchange(ctx, p) != nil {
			failed.Store(true)
		}
	})
	return !failed.Load()
}

// renumberIfCopied gives the folder a number of its own if another node has the same, as machines have that were made
// from one image. Nothing that the folder says is true of this node then.
func (r *restart) renumberIfCopied() {
	if !members.Query(r.Members, func(*roster.Roster) bool { return r.restarts.copied }) {
		return
	}
	if r.restarts.hasFile() {
		r.refuse(&datadir.Fault{Cause: datadir.Outdated, Why: "another node has a copy of the same folder"})
	}
	r.Members.Update(func(ro *roster.Roster, _ time.Duration) {
		r.restarts.copied = false
		r.restarts.status.Note = datadir.Renumbered(r.Name)
		ro.SetFolder(r.restarts.status.Folder, 1)
	})
	r.Log.Warn("cluster: another node has a copy of this data folder, so the folder gets a new number: leave it out of images and backups")
}

// awaitsClock reports whether the file is from the future, and the wait is not over. A machine may set its clock only
// some time after its boot. It refuses a file whose age is wrong otherwise.
func (r *restart) awaitsClock() bool {
	if !r.restarts.hasFile() {
		return false
	}
	fault, early := r.Folder.CheckAge()
	if early && r.waitLeft() > 0 {
		return true
	}
	if fault != nil {
		r.refuse(fault)
	}
	return false
}

func (r *restart) waitLeft() time.Duration {
	return members.Query(r.Members, func(*roster.Roster) time.Duration { return max(r.restarts.waitEnds-r.Clock.Uptime(), 0) })
}

// staysTrusted reports whether the file will still be young enough for a decision at the end of the wait.
func (r *restart) staysTrusted(d datadir.Decision) bool {
	return len(d.Trusted) == 0 || r.overridesAside || r.Folder.Age()+r.waitLeft() < r.DataTrust
}

// decide takes the next step, and changes the phase under the same lock under which other nodes are answered.
func (r *restart) decide(answered map[protocol.Member]bool) datadir.Decision {
	return members.Query(r.Members, func(ro *roster.Roster) datadir.Decision {
		rs, now := r.restarts, r.Clock.Uptime()
		if rs.copied { // it was heard just now
			return datadir.Decision{}
		}
		rs.trackFolders(ro, now)
		s := r.situation(ro, answered)
		d := datadir.Decide(s)
		switch {
		case d.Step == datadir.Join:
			r.join(s.Others, now)
		case d.Step == datadir.Merge && r.informed:
			r.join(s.Others, now)
			r.useFile(d, s.Others, now)
			rs.status.Phase = datadir.Going
		case d.Step == datadir.Begin:
			r.begin(ro, d, s.Others, now)
			rs.status.Phase = datadir.Going
		case d.Step == datadir.Resume:
			r.resume(ro, d, s.Others, now)
			rs.status.Phase, rs.status.With = datadir.Resuming, d.With
		}
		return d
	})
}

// situation returns what this node knows after a round of questions. The roster's lock is held.
func (r *restart) situation(ro *roster.Roster, answered map[protocol.Member]bool) datadir.Situation {
	s := datadir.Situation{Me: &r.restarts.status, Trusts: r.Folder.Age() < r.DataTrust || r.overridesAside, Fence: r.Fence}
	for id, h := range r.restarts.heard {
		if answered[id] {
			s.Others = append(s.Others, h.Status)
		} else {
			s.Silent = true
		}
	}
	for _, o := range ro.Others() {
		s.Silent = s.Silent || o.Folder != 0 && !answered[o.ID]
		if o.Folder == 0 && o.InTable() {
			member := datadir.Status{ID: o.ID, Phase: datadir.Serving, Note: datadir.Note{Name: o.Name}}
			if o.State == roster.Leaving {
				member.Phase = datadir.Stopping
			}
			s.Others = append(s.Others, member)
		}
	}
	return s
}

func (r *restart) load(ctx context.Context) {
	image, fault := r.Folder.Load(ctx, r.restarts.memory())
	if fault != nil {
		r.refuse(fault)
		return
	}
	r.image = image
	r.restarts.setPhase(datadir.Loaded)
}

func (r *restart) refuse(fault *datadir.Fault) {
	if r.image != nil {
		r.image.Drop()
		r.image = nil
	}
	r.Members.Locked(func(*roster.Roster) {
		rs := r.restarts
		rs.status.Stage, rs.status.Phase, rs.outcome.Fault = datadir.Left, datadir.Waiting, fault
		rs.status.LoseMemory()
	})
}

// wait is the pause between two rounds of questions.
func (r *restart) wait(ctx context.Context, w Waiting) {
	if w.Clock || len(w.Nodes) > 0 { // otherwise it is short, and the last reason may be back in the next round
		r.report(w)
	}
	if now := r.Clock.Uptime(); now >= r.searched+searchEvery { // a node without Join does not look for this one
		r.searched = now
		r.Members.Gossip.Search()
	}
	tasks.Sleep(ctx, askEvery)
}

// report tells the log and the application what the node waits for, whenever that changes.
func (r *restart) report(w Waiting) {
	if w.Clock == r.waiting.Clock && w.Trusted == r.waiting.Trusted && slices.Equal(w.Nodes, r.waiting.Nodes) {
		return
	}
	r.waiting = w
	if !w.Clock && len(w.Nodes) == 0 {
		r.Waits(Waiting{})
		return
	}
	w.Left = r.waitLeft()
	args := []any{"for", w.Left.Round(time.Second)}
	if r.restarts.hasFile() {
		own, _ := r.Folder.Found()
		w.File = own.FileName()
		then := "sets its file aside"
		if w.Trusted {
			then = "serves with its file"
		}
		args = append(args, "file", w.File, "then", then)
	}
	r.Waits(w)
	if w.Clock {
		r.Log.Warn("cluster: waiting for the clock to be set: the saved file is from the future", args...)
		return
	}
	r.Log.Warn("cluster: waiting for the nodes that stopped with this one", append([]any{"nodes", strings.Join(w.Nodes, ",")}, args...)...)
}
