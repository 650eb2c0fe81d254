package lifecycle

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/membership/restart"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/protocol"
)

// Restarts starts and stops a node with a data directory. Its restart.Machine decides, and Restarts adds the lock, the
// clock, the requests and the files. The roster's lock guards all fields but saving and dropping.
type Restarts struct {
	cfg    *Config
	joiner *Joiner
	leaver *Leaver

	machine     *restart.Machine // without a data directory, it gets no events and only answers queries
	unmerged    *datadir.Image   // the restored snapshot that the cluster has yet to merge, or nil
	takingOver  bool             // a leaving member is handing its entries over
	unfitBefore uint64           // the result of unfit when takingOver became true
	saving      atomic.Bool      // see Saving
	dropping    sync.Mutex       // held during dropOnce
}

// NextRun returns the ID of the data directory and the number of the run that begins, for the node's roster record. Both
// are 0 if dataDir is nil.
func NextRun(dataDir *datadir.Dir) (number, run uint64) {
	if dataDir == nil {
		return 0, 0
	}
	manifest, _ := dataDir.Found()
	return manifest.DirID, manifest.Run + 1
}

// open creates the restart.Machine from the manifest in the data directory.
func (rs *Restarts) open() {
	cfg := restart.Config{DataWait: rs.cfg.DataWait, Lineage: 1 + rand.Uint64N(math.MaxUint64)}
	if rs.cfg.Dir != nil {
		cfg.Found, cfg.Fault = rs.cfg.Dir.Found()
		cfg.OverridesAside = rs.cfg.Dir.NamesAside()
		// Advance the clock past the last run, so that new tombstones are newer than the entries of a snapshot merged later.
		rs.cfg.Clock.Observe(cfg.Found.Clock)
	}
	rs.machine = rs.cfg.Steps.NewRestart(cfg)
}

// present updates the machine's clocks and counters, and returns it. The caller holds the roster's lock.
func (rs *Restarts) present() *restart.Machine {
	now := &rs.machine.Now
	now.Uptime, now.Version, now.Present = rs.cfg.Clock.Uptime(), rs.cfg.Clock.Now(), rs.cfg.Clock.Present()
	now.MayAnswer, now.WithoutCopy = rs.cfg.Authority.MayAnswer(), rs.cfg.Slots.LostAllCopies()
	if rs.cfg.Dir != nil {
		now.Age = rs.cfg.Dir.Age()
	}
	return rs.machine
}

// tell runs event on the restart.Machine under the roster's lock, and then carries out the machine's effects.
func (rs *Restarts) tell(event func(*restart.Machine)) {
	rs.carryOut(rs.cfg.Steps.TellRestart(func() restart.Effects {
		event(rs.present())
		return rs.machine.Effects()
	}))
}

// ask is tell for an event with a result.
func ask[T any](rs *Restarts, event func(*restart.Machine) T) (result T) {
	rs.tell(func(m *restart.Machine) { result = event(m) })
	return result
}

// carryOut drops the restored entries that other nodes may have deleted without leaving a tombstone. Then it exchanges
// statuses with the members in e.Tell.
func (rs *Restarts) carryOut(e restart.Effects) {
	for _, missed := range e.Missed {
		memory := rs.memory()
		count := memory.DropMissed(missed)
		rs.cfg.Extensions.CancelAll()
		if count > 0 {
			rs.cfg.Slots.NoteDroppedInDoubt(count)
			rs.cfg.Log.Info("cluster: restored entries are dropped: other nodes have listed their tags meanwhile, as to end a user's sessions", "entries", count)
		}
	}
	rs.DropUpTo(e.DropUpTo)
	for i := range e.Tell {
		rs.OnJoined(&e.Tell[i])
	}
}

// DropUpTo drops all entries up to a version, also on a node without a data directory. Package peers passes the version on
// to all members.
func (rs *Restarts) DropUpTo(version uint64) {
	if version == 0 {
		return
	}
	count := rs.dropOnce(version)
	if count == 0 {
		return
	}
	const why = "a node has served apart since the stop and has lost its memory, or the folder is a copy"
	rs.cfg.Log.Warn("cluster: the entries from before the stop are dropped: "+why, "entries", count)
	rs.cfg.Slots.NoteDroppedInDoubt(count)
	if rs.cfg.Dir != nil {
		rs.tell(func(m *restart.Machine) { m.Dropped(why) })
	}
}

// dropOnce drops the entries up to version, and returns their number. Every member reports the same version, so later
// calls only wait until the first has finished.
func (rs *Restarts) dropOnce(version uint64) (count int) {
	rs.dropping.Lock()
	defer rs.dropping.Unlock()
	if version <= rs.cfg.Store.DroppedUpTo() {
		return 0
	}
	rs.cfg.Clock.Raise(version) // otherwise this node's next writes would get versions that the store refuses
	count = rs.cfg.Store.DropUpTo(version)
	rs.cfg.Extensions.CancelAll()
	return count
}

// memory returns the parts of the node that a snapshot saves and restores.
func (rs *Restarts) memory() datadir.Memory {
	return datadir.Memory{Store: rs.cfg.Store, Caches: rs.cfg.Caches, Slots: rs.cfg.Slots, Clock: rs.cfg.Clock, Ends: rs.cfg.Ends}
}

// Outcome returns what has become of the node's snapshot. It is empty without a data directory.
func (rs *Restarts) Outcome() restart.Outcome { return ask(rs, (*restart.Machine).Outcome) }

// Absent returns the former members that a restart would need, if all members stopped now. See restart.Machine.Absent.
func (rs *Restarts) Absent() []datadir.Need { return ask(rs, (*restart.Machine).Absent) }

// OnEffects passes a change of membership to the restart.Machine, and returns until when the store must keep its
// tombstones. It implements members.Config.OnEffects.
func (rs *Restarts) OnEffects(e *roster.Effects) (keepUntil time.Duration) {
	if rs.cfg.Dir == nil {
		return 0
	}
	keepUntil, abandons := rs.present().Changed(e)
	if abandons {
		rs.dropUnmerged()
	}
	if rs.takingOver && !rs.machine.AnyHandsOver() {
		rs.logUnfit()
	}
	return keepUntil
}

// OnTick updates which nodes a restart would wait for. It implements members.Config.OnTick.
func (rs *Restarts) OnTick() {
	if rs.cfg.Dir != nil {
		rs.present().Track()
	}
}

// dropUnmerged drops the restored slots that the cluster has not merged yet. The caller holds the roster's lock.
func (rs *Restarts) dropUnmerged() {
	if count := rs.unmerged.DropUnmerged(); count > 0 {
		const why = "a node that has served since the stop went away during the merge"
		rs.cfg.Log.Warn("cluster: restored entries are dropped: "+why, "slots", count)
		rs.machine.Dropped(why)
	}
	rs.unmerged = nil
}

// NoteListing records a listing of keys by tag for the snapshots that may still come. It returns false if the listing must
// be repeated. See restart.Machine.Listed.
func (rs *Restarts) NoteListing(x *codec.ListTagged, found []uint64) bool {
	return rs.cfg.Dir == nil || x.OnlyShown || ask(rs, func(m *restart.Machine) bool { return m.Listed(x, found) })
}

// OthersMayHaveSaved reports whether this node has a data directory and sees no active member. The last members may then
// have saved snapshots, which would miss a clear that this node confirms.
func (rs *Restarts) OthersMayHaveSaved() bool {
	return rs.cfg.Dir != nil && len(rs.cfg.Members.View().Table.Active) == 0
}

var errNoDataDir = errors.New("cluster: this node has no data folder")

// OnDataDir handles a request with another node's datadir.Status, and answers with this node's.
func (rs *Restarts) OnDataDir(from protocol.Member, body []byte) ([]byte, error) {
	theirs, err := datadir.DecodeStatus(from, body)
	if err != nil {
		return nil, err
	}
	if rs.cfg.Dir == nil {
		return nil, errNoDataDir
	}
	mine := ask(rs, func(m *restart.Machine) datadir.Status { return m.Asked(theirs) })
	rs.cfg.Members.NoteProgress()
	return mine.Append(nil), nil
}

// swapStatus sends this node's status to p, and reports whether p has answered with its own.
func (rs *Restarts) swapStatus(ctx context.Context, p *peers.Peer) bool {
	mine := ask(rs, (*restart.Machine).Status)
	b, err := p.Call(ctx, codec.KindFolder, mine.Append(nil), members.TellFor)
	if err != nil {
		return false
	}
	theirs, err := datadir.DecodeStatus(p.ID, b)
	if err != nil {
		return false
	}
	rs.tell(func(m *restart.Machine) { m.Heard(theirs) })
	rs.cfg.Members.NoteProgress()
	return true
}

// swapStatusWithAll exchanges statuses with all other nodes that have a data directory, and returns those that answered.
func (rs *Restarts) swapStatusWithAll(ctx context.Context) (answered map[protocol.Member]bool) {
	var mu sync.Mutex // guards answered
	answered = make(map[protocol.Member]bool)
	tasks.Each(slices.Values(rs.cfg.Members.Others()), func(o roster.Record) {
		if p := rs.cfg.Peers.Get(o.ID); p != nil && o.Folder != 0 && rs.swapStatus(ctx, p) {
			mu.Lock()
			defer mu.Unlock()
			answered[o.ID] = true
		}
	})
	return answered
}

// OnJoined exchanges statuses with a member if both have a data directory. It retries in the background until the member
// has answered or is gone.
func (rs *Restarts) OnJoined(o *roster.Record) {
	if rs.cfg.Dir == nil || o.Folder == 0 {
		return
	}
	id := o.ID
	rs.cfg.Tasks.Go(func(ctx context.Context) {
		tasks.Retry(ctx, 10*time.Millisecond, time.Second, func() bool {
			p := rs.cfg.Peers.Get(id)
			return p == nil || rs.swapStatus(ctx, p)
		})
	})
}
