package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// Join brings the node from its start to being active. First it looks for an active member.
// If several nodes start together and find none, one of them starts alone, and the others
// join it.
func (m *Members) Join(ctx context.Context) error {
	if m.Seeks && !m.findMembers(ctx) {
		return m.notJoined(ctx)
	}
	m.warnOfHangUps()
	for ctx.Err() == nil {
		if err := Query(m, (*roster.Roster).Disagreement); err != nil {
			return err
		}
		if m.hasFile() || m.copyForJoin(ctx) { // the entries of a file need that room
			break
		}
	}
	if !m.nameIsFree(ctx) {
		return m.notJoined(ctx)
	}
	m.knowsClears.Store(true)
	m.outliveAnswers(ctx)
	if again, err := m.openWithFolder(ctx); err != nil {
		return err
	} else if again {
		return m.Join(ctx)
	}
	m.Advance(roster.Active)
	m.until(ctx, func() bool { return slices.Contains(m.View().Table.Members, m.ID) || m.Self().State == roster.Left })
	m.until(ctx, m.hasMerged)
	m.until(ctx, func() bool { return m.Slots.Served() >= m.View().Owned })
	if ctx.Err() != nil || m.Self().State == roster.Left {
		return m.notJoined(ctx)
	}
	return nil
}

// AwaitClears waits until this node knows the earlier clears of the cluster. It returns false if ctx
// ends first.
func (m *Members) AwaitClears(ctx context.Context) bool {
	m.until(ctx, m.knowsClears.Load)
	return m.knowsClears.Load()
}

// findMembers waits until an active member is known and has told all that it knows, or until
// this node may start alone. It returns false if a seed refuses this node, and at the end of
// ctx.
func (m *Members) findMembers(ctx context.Context) bool {
	start, told := m.Clock.Uptime(), false
	hangUpsUntil := max(m.JoinWait, hangUpWait)
	for ctx.Err() == nil {
		alone, lowest := m.alone()
		waited := m.Clock.Uptime() - start
		switch {
		case m.needsBind():
			return false
		case !alone:
			tells := func(h Holder) bool { return h.Peer != nil && m.exchange(ctx, h.Peer) == nil }
			if slices.ContainsFunc(m.View().Holders, tells) {
				return true
			}
		case waited < m.JoinWait || len(m.unreachable()) > 0:
		default:
			refused, absent := m.askedSeeds()
			if refused {
				return false
			}
			wait := m.JoinWait
			if len(m.hangUps()) > 0 {
				wait = hangUpsUntil
			}
			if lowest != m.ID && !m.expectsOthers() { // that node starts first
				wait += m.JoinWait
			}
			if absent && waited >= wait {
				if m.namesPeerPort(ctx) {
					hangUpsUntil = waited + hangUpWait
					told = told || m.logNotJoined()
					continue
				}
				if why := m.seedResults(false); len(why) > 0 && len(m.Peers.All()) == 0 && !m.expectsOthers() {
					m.Log.Warn("cluster: starting alone: " + strings.Join(why, "; "))
				}
				return true
			}
			told = told || !absent && m.logNotJoined()
		}
		m.pause(ctx, 20*time.Millisecond)
	}
	return false
}

// alone reports whether no other member is active or leaving, and returns the lowest
// incarnation of all members.
func (m *Members) alone() (yes bool, lowest protocol.Member) {
	yes, lowest = true, m.ID
	for _, o := range Query(m, (*roster.Roster).Others) {
		yes = yes && !o.InTable()
		lowest = min(lowest, o.ID)
	}
	return yes, lowest
}

// ErrName says that another living node has this node's name.
var ErrName = errors.New("cluster: name is taken")

// NameError returns an ErrName while that keeps this node from joining.
func (m *Members) NameError() error {
	if err := m.nameTaken.Load(); err != nil {
		return *err
	}
	return nil
}

// nameFor is how long a node waits until a living member of the same name has left. A
// process that is being replaced may still be handing over.
const nameFor = 3 * time.Second

// nameIsFree waits until no other living member has this node's name. It returns false if
// one still answers after nameFor, and at the end of ctx.
func (m *Members) nameIsFree(ctx context.Context) bool {
	for start := m.Clock.Uptime(); ctx.Err() == nil; m.pause(ctx, 100*time.Millisecond) {
		free := true
		for _, o := range Query(m, (*roster.Roster).Others) {
			p := m.Peers.Get(o.ID)
			if p == nil || o.Name != m.Name || !o.InTable() {
				continue
			}
			free = false
			if !p.Connected() {
				continue
			}
			err := fmt.Errorf("%w: %q is that of a living node at %s", ErrName, o.Name, p.Addr)
			if m.nameTaken.Swap(&err) == nil {
				m.Log.Error("cluster: not joining", "err", err)
			}
			// The connection alone proves nothing: its host may have just lost its power.
			if m.Clock.Uptime()-start >= nameFor && m.Peers.Reach(ctx, p.ID, p.Addr, peers.DialFor) == nil {
				return false
			}
		}
		if free {
			m.nameTaken.Store(nil)
			return true
		}
	}
	return false
}
