package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// Joiner finds the members for a node that starts, and makes it one of them. It needs no lock: its state is atomic.
type Joiner struct {
	m *Members

	knowsClears  atomic.Bool // see AwaitClears
	foundMembers atomic.Bool
	progress     atomic.Uint64         // see Progress
	nameTaken    atomic.Pointer[error] // see NameError
}

// Join brings the node from its start to being active. First it looks for an active member.
// If several nodes start together and find none, one of them starts alone, and the others
// join it.
func (j *Joiner) Join(ctx context.Context) error {
	if j.m.Seeks && !j.findMembers(ctx) {
		return j.notJoined(ctx)
	}
	j.warnOfHangUps()
	j.foundMembers.Store(true)
	if err := j.prepare(ctx); err != nil {
		return err
	}
	if !j.nameIsFree(ctx) {
		return j.notJoined(ctx)
	}
	j.knowsClears.Store(true)
	j.m.Pinger.outliveAnswers(ctx)
	if again, err := j.m.Restarts.openWithFolder(ctx); err != nil {
		return err
	} else if again {
		return j.Join(ctx)
	}
	j.m.Advance(roster.Active)
	j.m.until(ctx, func() bool {
		return slices.Contains(j.m.View().Table.Members, j.m.ID) || j.m.Self().State == roster.Left
	})
	j.m.until(ctx, j.m.Restarts.hasMerged)
	j.m.until(ctx, func() bool { return j.m.Slots.Served() >= j.m.View().Owned })
	if ctx.Err() != nil || j.m.Self().State == roster.Left {
		return j.notJoined(ctx)
	}
	return nil
}

// prepare copies what this node will hold, if possible in a wave.
func (j *Joiner) prepare(ctx context.Context) error {
	if !j.m.Restarts.hasFile() && j.mayTurnActive() && j.m.Waves.await(ctx, roster.Active, leaderFor, j.mayTurnActive) {
		return Query(j.m, (*roster.Roster).Disagreement)
	}
	j.m.Log.Debug("cluster: joining without a wave")
	j.m.ahead.stop()
	for ctx.Err() == nil && j.m.Self().State == roster.Joining {
		if err := Query(j.m, (*roster.Roster).Disagreement); err != nil {
			return err
		}
		if j.m.Restarts.hasFile() || j.copyForJoin(ctx) { // the entries of a file need that room
			break
		}
	}
	return nil
}

// mayTurnActive reports whether only the copying keeps this node from that. Otherwise it would hold up its wave.
func (j *Joiner) mayTurnActive() bool {
	isNamesake := func(o roster.Record) bool { return o.Name == j.m.Name && o.InTable() }
	return Query(j.m, func(r *roster.Roster) bool {
		return r.Self().State == roster.Joining && r.Disagreement() == nil && !slices.ContainsFunc(r.Others(), isNamesake)
	})
}

// AwaitClears waits until this node knows the earlier clears of the cluster. It returns false if ctx
// ends first.
func (j *Joiner) AwaitClears(ctx context.Context) bool {
	j.m.until(ctx, j.knowsClears.Load)
	return j.knowsClears.Load()
}

// findMembers waits until a member is known and has told all that it knows, or until
// this node may start alone. It returns false if a seed refuses this node, and at the end of
// ctx.
func (j *Joiner) findMembers(ctx context.Context) bool {
	start, told := j.m.Clock.Uptime(), false
	hangUpsUntil := max(j.m.JoinWait, hangUpWait)
	for ctx.Err() == nil {
		alone, lowest := j.alone()
		waited := j.m.Clock.Uptime() - start
		switch {
		case j.needsBind():
			return false
		case !alone:
			tells := func(p *peers.Peer) bool { return p != nil && j.m.exchange(ctx, p) == nil }
			if slices.ContainsFunc(j.sponsors(), tells) {
				return true
			}
		case waited < j.m.JoinWait || len(j.unreachable()) > 0:
		default:
			refused, absent := j.askedSeeds()
			if refused {
				return false
			}
			wait := j.m.JoinWait
			if len(j.hangUps()) > 0 {
				wait = hangUpsUntil
			}
			if lowest != j.m.ID && !j.m.Restarts.expectsOthers() { // that node starts first
				wait += j.m.JoinWait * time.Duration(min(1+len(j.m.Peers.All())/3, 8)) // which takes longer among many
			}
			if absent && waited >= wait && !j.m.gossipListsMember() {
				if j.namesPeerPort(ctx) {
					hangUpsUntil = waited + hangUpWait
					told = told || j.logNotJoined()
					continue
				}
				if why := j.seedResults(false); len(why) > 0 && len(j.m.Peers.All()) == 0 && !j.m.Restarts.expectsOthers() {
					j.m.Log.Warn("cluster: starting alone: " + strings.Join(why, "; "))
				}
				return true
			}
			told = told || !absent && j.logNotJoined()
		}
		j.m.pause(ctx, 20*time.Millisecond)
	}
	return false
}

// sponsors lists the members that let this node join: the active ones, or else the leavers that wait for a successor.
func (j *Joiner) sponsors() (list []*peers.Peer) {
	v := j.m.View()
	for _, h := range v.Holders {
		list = append(list, h.Peer)
	}
	if len(list) > 0 {
		return list
	}
	for _, rec := range v.Records() {
		if rec.State == roster.Leaving && rec.Folder == 0 && codec.HasWaves.In(rec.Speaks) {
			list = append(list, j.m.Peers.Get(rec.ID))
		}
	}
	return list
}

// alone reports whether no other member is active or leaving, and returns the lowest
// incarnation of all members.
func (j *Joiner) alone() (yes bool, lowest protocol.Member) {
	yes, lowest = true, j.m.ID
	for _, o := range Query(j.m, (*roster.Roster).Others) {
		yes = yes && !o.InTable()
		lowest = min(lowest, o.ID)
	}
	return yes, lowest
}

// ErrName says that another living node has this node's name.
var ErrName = errors.New("cluster: name is taken")

// NameError returns an ErrName while that keeps this node from joining.
func (j *Joiner) NameError() error {
	if err := j.nameTaken.Load(); err != nil {
		return *err
	}
	return nil
}

// nameFor is how long a node waits until a living member of the same name has left. A
// process that is being replaced may still be handing over.
const nameFor = 3 * time.Second

// nameIsFree waits until no other living member has this node's name. It returns false if
// one still answers after nameFor, and at the end of ctx.
func (j *Joiner) nameIsFree(ctx context.Context) bool {
	for start := j.m.Clock.Uptime(); ctx.Err() == nil; j.m.pause(ctx, 100*time.Millisecond) {
		free := true
		for _, o := range Query(j.m, (*roster.Roster).Others) {
			p := j.m.Peers.Get(o.ID)
			if p == nil || o.Name != j.m.Name || !o.InTable() {
				continue
			}
			free = false
			if !p.Connected() {
				continue
			}
			err := fmt.Errorf("%w: %q is that of a living node at %s", ErrName, o.Name, p.Addr)
			if j.nameTaken.Swap(&err) == nil {
				j.m.Log.Error("cluster: not joining", "err", err)
			}
			// The connection alone proves nothing: its host may have just lost its power.
			if j.m.Clock.Uptime()-start >= nameFor && j.m.Peers.Reach(ctx, p.ID, p.Addr, peers.DialFor) == nil {
				return false
			}
		}
		if free {
			j.nameTaken.Store(nil)
			return true
		}
	}
	return false
}
