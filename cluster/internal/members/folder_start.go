package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/datadir"
	"github.com/peercache/peercache/cluster/internal/roster"
	"github.com/peercache/peercache/cluster/internal/tasks"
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

// restart is the state of openWithFolder.
type restart struct {
	*Members
	image    *datadir.Image
	missing  []string // as last logged
	searched time.Duration
}

// expectsOthers reports whether this node's folder makes it wait, so that it need not wait for another to start first.
func (m *Members) expectsOthers() bool {
	return Query(m, func(*roster.Roster) bool {
		return m.folder.status.Stage == datadir.Saved || len(m.folder.status.Needs) > 0
	})
}

// openWithFolder returns when the node may turn active, and its folder is void. If a cluster has begun to serve
// meanwhile, it returns again instead: the node has yet to prepare for joining that one.
func (m *Members) openWithFolder(ctx context.Context) (again bool, err error) {
	if m.Folder == nil {
		return false, nil
	}
	r := &restart{Members: m}
	defer func() {
		if len(r.missing) > 0 {
			m.Waits(Waiting{})
		}
	}()
	for prepared := m.Active() > 0; ctx.Err() == nil; {
		switch d := r.decide(r.askAll(ctx)); d.Step {
		case datadir.Wait:
			prepared = false
			r.logWait(d.Missing)
			if now := m.Clock.Uptime(); now >= r.searched+searchEvery { // a node without Join does not look for this one
				r.searched = now
				m.Gossip.Search()
			}
			tasks.Sleep(ctx, askEvery)
		case datadir.Refuse:
			r.refuse(d.Fault)
		case datadir.Load:
			r.load(ctx)
		case datadir.Join:
			if prepared {
				return false, r.open(d)
			}
			tasks.Each(slices.Values(Query(m, (*roster.Roster).Others)), func(o roster.Record) {
				if p := m.Peers.Get(o.ID); p != nil {
					_ = m.exchange(ctx, p) // Join tries again
				}
			})
			return true, nil
		default:
			return false, r.open(d)
		}
	}
	if len(r.missing) > 0 {
		return false, fmt.Errorf("cluster: the node still waits for %s: %w", strings.Join(r.missing, ", "), context.Cause(ctx))
	}
	return false, m.notJoined(ctx)
}

// askAll swaps statuses with all others that have a folder, and returns those that have answered.
func (r *restart) askAll(ctx context.Context) (answered map[protocol.Member]bool) {
	body := Query(r.Members, func(*roster.Roster) []byte {
		f, now := &r.folder, r.Clock.Uptime()
		if f.status.Phase == datadir.Starting {
			f.status.Phase, f.waitEnds = datadir.Waiting, now+r.DataWait
		}
		f.status.Late = now >= f.waitEnds
		own := r.folderStatus()
		return own.Append(nil)
	})
	answered = make(map[protocol.Member]bool) // guarded by mu
	var asking sync.WaitGroup
	for _, o := range Query(r.Members, (*roster.Roster).Others) {
		if p := r.Peers.Get(o.ID); p != nil && o.Folder != 0 {
			asking.Go(func() { // ends with the call
				b, err := p.Call(ctx, codec.KindFolder, body, tellFor)
				if s, malformed := datadir.DecodeStatus(p.ID, b); err == nil && malformed == nil {
					r.mu.Lock()
					defer r.mu.Unlock()
					r.hearStatus(s, false)
					answered[p.ID] = true
				}
			})
		}
	}
	asking.Wait()
	return answered
}

// decide takes the next step, and changes the phase under the same lock under which other nodes are answered.
func (r *restart) decide(answered map[protocol.Member]bool) datadir.Decision {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, now := &r.folder, r.Clock.Uptime()
	r.trackFolders(now)
	var others []datadir.Status
	silent := false
	for id, h := range f.heard {
		if silent = silent || !answered[id]; answered[id] {
			others = append(others, h.Status)
		}
	}
	for _, o := range r.roster.Others() {
		silent = silent || o.Folder != 0 && !answered[o.ID]
		if o.Folder == 0 && o.InTable() {
			s := datadir.Status{ID: o.ID, Phase: datadir.Serving, Note: datadir.Note{Name: o.Name}}
			if o.State == roster.Leaving {
				s.Phase = datadir.Stopping
			}
			others = append(others, s)
		}
	}
	d := datadir.Decide(&f.status, others, silent)
	switch d.Step {
	case datadir.Join:
		r.inherit(slices.DeleteFunc(others, func(o datadir.Status) bool { return o.Phase != datadir.Serving }), now)
	case datadir.Begin:
		r.inherit(append(others, r.folderStatus()), now)
		f.status.Phase = datadir.Going
	case datadir.Resume:
		// The files name all that was known at the stop. An older note may know less.
		r.inherit(slices.DeleteFunc(append(others, r.folderStatus()), func(o datadir.Status) bool { return o.Stage != datadir.Saved }), now)
		f.status.Phase, f.status.With = datadir.Resuming, d.With
		r.roster.Await(d.With)
	}
	return d
}

// inherit makes this node need what others need, unless an operator has said that those are gone. mu is held.
func (r *restart) inherit(from []datadir.Status, now time.Duration) {
	overridden := slices.ContainsFunc(from, func(s datadir.Status) bool { return s.Overridden && s.Phase < datadir.Serving })
	for _, s := range from {
		if !overridden {
			r.folder.needs.Inherit(s.Needs, now-s.Age)
		}
		if s.Phase < datadir.Serving && s.Run > 0 { // its last run has ended, whatever the notes say
			r.folder.needs.Inherit([]datadir.Need{{Name: s.Name, Folder: s.Folder, Run: s.Run, Fate: datadir.Stopped, For: datadir.NeededFor}}, now)
		}
	}
}

func (r *restart) load(ctx context.Context) {
	image, fault := r.Folder.Load(ctx, r.Memory())
	if fault != nil {
		r.refuse(fault)
		return
	}
	r.image = image
	r.setPhase(datadir.Loaded)
}

func (r *restart) refuse(fault *datadir.Fault) {
	if r.image != nil {
		r.image.Drop()
		r.image = nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	f := &r.folder
	f.status.Stage, f.status.Phase, f.outcome.Fault = datadir.Left, datadir.Waiting, fault
}

// open voids the folder, gives the slots their copies if there are any, and says what has become of the file.
func (r *restart) open(d datadir.Decision) error {
	if d.Step == datadir.Join {
		r.setPhase(datadir.Going)
	}
	if err := r.Folder.Void(r.Name); err != nil {
		return fmt.Errorf("cluster: DataDir cannot be marked as used: %w", err)
	}
	outcome := r.Restart()
	if outcome.Fault == nil && len(d.Missing) > 0 {
		outcome.Fault = datadir.GaveUp(d.Missing)
	}
	if r.image != nil {
		outcome.Restored = r.image.Restore()
		r.Log.Info("cluster: entries are restored from the data folder", "entries", outcome.Restored)
		if r.image.TooLarge > 0 {
			r.Log.Warn("cluster: saved values are over MaxValue, and are dropped", "entries", r.image.TooLarge)
		}
	} else if f := outcome.Fault; f != nil {
		r.Log.Warn("cluster: starting without saved entries: "+f.Why, "cause", string(f.Cause))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.folder.outcome = outcome
	return nil
}

// logWait names the missing nodes, whenever that list changes.
func (r *restart) logWait(missing []string) {
	if len(missing) == 0 || slices.Equal(missing, r.missing) {
		return
	}
	r.missing = missing
	r.mu.Lock()
	own, left := r.folder.status, r.folder.waitEnds-r.Clock.Uptime()
	r.mu.Unlock()
	args := []any{"nodes", strings.Join(missing, ","), "for", max(left, 0).Round(time.Second)}
	waiting := Waiting{Nodes: missing, Left: max(left, 0)}
	if own.Stage == datadir.Saved {
		waiting.File = own.FileName()
		args = append(args, "file", waiting.File)
	}
	r.Waits(waiting)
	r.Log.Warn("cluster: waiting for the nodes that stopped with this one", args...)
}
