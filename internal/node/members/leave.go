package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
)

// LeaveFor bounds all of leaving, except the saving of a file.
const LeaveFor = 30 * time.Second

// HandOver returns when the others have all entries of this node, and have freed its copies. A
// node that is still joining has none. ctx must have a deadline. A node with a data folder calls
// Restarts.HandOver instead.
func (m *Members) HandOver(ctx context.Context) error {
	if m.Client || m.QuitJoining() {
		return nil
	}
	m.awaitJoiner(ctx)
	m.prepareOthers(ctx)
	if m.awaitHeir(ctx) {
		m.prepareOthers(ctx)
	}
	return m.turnLeaving(ctx, ctx)
}

// errAwaited says that this node was the last one only because others were silent.
var errAwaited = errors.New("cluster: entries were not handed over, because the other members are silent")

// awaitHeir keeps this node active while no other one is, and a silent member may still come back. It reports whether it has waited.
func (m *Members) awaitHeir(ctx context.Context) (waited bool) {
	if ctx.Err() != nil || !m.awaitsHeir() {
		return false
	}
	m.Log.Warn("cluster: leaving waits for silent members to take the entries", "silent", strings.Join(m.SilentNames(), ", "))
	m.until(ctx, func() bool { return !m.awaitsHeir() })
	return true
}

func (m *Members) awaitsHeir() bool { return Query(m, (*roster.Roster).AwaitsHeir) }

// halfOf returns a context with half of the time that ctx has left.
func halfOf(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, timeLeft(ctx)/2)
}

func timeLeft(ctx context.Context) time.Duration {
	end, _ := ctx.Deadline()
	return time.Until(end)
}

// prepareOthers lets the other members copy what they will hold when this node has left. It
// takes at most half of the time that there is.
func (m *Members) prepareOthers(ctx context.Context) {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	hasOthers := func() bool { return len(m.View().Table.Reach) > 1 }
	if !m.Waves.await(ctx, roster.Leaving, timeLeft(ctx)/2, hasOthers) && ctx.Err() == nil {
		m.prepareAlone(ctx)
	}
}

// turnLeaving takes this node's slots from it, and waits until the new owners have freed its copies. If only
// silent members could take them, it waits until awaiting ends.
func (m *Members) turnLeaving(ctx, awaiting context.Context) error {
	inWave := Query(m, (*roster.Roster).AwaitsWave)
	m.Advance(roster.Leaving)
	waiting, cancel := halfOf(ctx)
	m.Waves.awaitTable(waiting)
	cancel()
	isLast := func() bool { return !m.hasSuccessor() && m.nobodyActive() } // in this order, because a joiner may turn active in between
	done := func() bool {
		hasNoHeir := isLast() && (!m.awaitsHeir() || awaiting.Err() != nil)
		return hasNoHeir || m.Slots.Held() == 0 && m.Slots.Lost() == 0
	}
	m.until(ctx, done)
	if m.awaitsHeir() && m.Slots.Held() > 0 {
		return fmt.Errorf("%w (%s): %w", errAwaited, strings.Join(m.SilentNames(), ", "), cmp.Or(context.Cause(awaiting), context.Canceled))
	}
	if ctx.Err() != nil && !isLast() {
		return fmt.Errorf("cluster: left while others were still taking over slots, %d of them from this node: %w", max(m.Slots.Held(), m.Slots.Lost()), context.Cause(ctx))
	}
	if inWave { // the goodbye makes a new table, which would void the other takes of the wave
		waiting, cancel := halfOf(ctx)
		defer cancel()
		m.Waves.awaitSettled(waiting)
	}
	return nil
}

// joinerFor is how long the last active node waits, before it leaves, until a joining node
// turns active and can take its slots.
const joinerFor = 2 * time.Second

func (m *Members) awaitJoiner(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, joinerFor)
	defer cancel()
	m.until(ctx, func() bool { return !m.nobodyActive() || len(m.Peers.All()) == 0 })
}

// hasSuccessor reports whether a joining node can take this one's slots, even if no member is active any more. A node
// with a data folder can save its entries instead, and has its own rule for joiners.
func (m *Members) hasSuccessor() bool { return m.Folder == nil && len(m.successors()) > 0 }

// successors lists the joiners that could take over from this node.
func (m *Members) successors() (list []roster.Record) {
	v := m.View()
	others := Query(m, (*roster.Roster).Others)
	if m.Slots.Held() == 0 || 1+len(others) < m.Fence {
		return nil
	}
	for _, joiner := range others {
		hasItsName := func(o roster.Record) bool { return o.Name == joiner.Name && v.has(o.ID) }
		waitsForName := joiner.Name == m.Name || slices.ContainsFunc(others, hasItsName)
		joins := joiner.State < roster.Leaving && !v.has(joiner.ID)
		if joins && codec.HasWaves.In(joiner.Speaks) && !waitsForName {
			list = append(list, joiner)
		}
	}
	return list
}

// nobodyActive reports whether no other member can take this node's slots.
func (m *Members) nobodyActive() bool {
	return !slices.ContainsFunc(m.View().Table.Active, func(id protocol.Member) bool { return id != m.ID })
}

// goodbyeFor bounds the goodbye to every member, and then that by gossip. One that has not
// heard it notices that the node is gone.
const (
	goodbyeFor   = time.Second
	leastGoodbye = 100 * time.Millisecond // also when there is no time left
)

// SayGoodbye tells all members, and then gossip, that this node has left. ctx must have a deadline.
func (m *Members) SayGoodbye(ctx context.Context) {
	if m.Client {
		return
	}
	end, _ := ctx.Deadline()
	telling, cancel := context.WithTimeout(m.Tasks.Context(), max(leastGoodbye, min(goodbyeFor, time.Until(end)))) // also if ctx was canceled
	defer cancel()
	m.awaitQueues(telling) // gossip spreads the new state, and would overtake them
	if m.Slots.Held() > 0 {
		m.Update(func(r *roster.Roster, _ time.Duration) { r.GiveUp() })
	}
	m.Advance(roster.Left)
	tasks.Each(maps.Values(m.Peers.All()), func(p *peers.Peer) {
		m.until(telling, func() bool { return hasSentAll(p) }) // the last grants go first
		m.meetOnce(telling, p, goodbyeFor)
	})
	ctx, cancel = context.WithTimeout(ctx, goodbyeFor)
	defer cancel()
	if err := m.Gossip.Leave(ctx); err != nil {
		m.Log.Debug("cluster: the goodbye may not have reached everybody", "err", err)
	}
}

// awaitQueues waits until the queued messages have left, for half of the time at most.
func (m *Members) awaitQueues(ctx context.Context) {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	for _, p := range m.Peers.All() {
		m.until(ctx, func() bool { return hasSentAll(p) })
	}
}

func hasSentAll(p *peers.Peer) bool { return p.Queued() == 0 || !p.Connected() }
