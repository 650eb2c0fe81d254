package journal

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/backoff"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/requestctx"
)

// firstAskAgain is the first pause before members are asked again. Their tables normally differ only for a moment.
const firstAskAgain = 2 * time.Millisecond

// announce returns when no node can return a value without knowing of the message. It reports whether the entry has it too.
func (j *Journal) announce(ctx context.Context, m message) (inEntry bool, err error) {
	ctx, cancel := requestctx.WithTimeout(ctx, j.cfg.Gate.WriteTimeout())
	defer cancel()
	if j.isClient() {
		return false, j.announceThroughMember(ctx, m.changes)
	}
	j.update(func(t *table, now time.Duration) { j.ledger.take(j.cfg.ID, &m, t, now) })
	r, err := j.tellMembers(ctx, m)
	if err != nil {
		return false, err
	}
	if !r.needsEntry(j.olderNode()) {
		return false, nil
	}
	return true, j.writeEntry(ctx, m.changes)
}

// tellMembers runs one round.
func (j *Journal) tellMembers(ctx context.Context, m message) (*round, error) {
	j.mu.RLock()
	m.deletes = j.ledger.deletes
	j.mu.RUnlock()
	body, r := m.encode(), newRound(j.cfg.ID)
	for pause := backoff.New(firstAskAgain, gate.LastRetry); !j.cfg.Gate.IsShut(); {
		asked := j.cfg.Members.View()
		j.ask(ctx, asked, r.lacking(j.tableOf(asked)), body, func(from protocol.Member, a *message) {
			r.noteAnswer(from, a, j.cfg.Clock.Uptime())
			if m.kind == catchUp {
				j.update(func(t *table, now time.Duration) { j.ledger.take(from, a, t, now) })
			}
		})
		hasAuthority := j.cfg.Authority.MayAnswer()
		t := j.tableOf(j.cfg.Members.View())
		if r.isOver(t, hasAuthority, j.cfg.Clock.Uptime()) {
			j.noteUnblocked()
			return r, nil
		}
		if err := j.reasonToGiveUp(ctx, r, t); err != nil {
			return nil, err
		}
		j.cfg.Gate.Await(ctx, asked, pause.Next())
	}
	return nil, failure.ErrClosed
}

// ask sends a request to some members at once. It returns when all have answered or failed, or when v is replaced.
func (j *Journal) ask(ctx context.Context, v *members.View, whom []protocol.Member, body []byte, answered func(protocol.Member, *message)) {
	ctx, cancel := requestctx.WithCancel(ctx)
	defer cancel()
	go func() { // ends with this call
		select {
		case <-v.Replaced:
			cancel()
		case <-ctx.Done():
		}
	}()
	requests := make(map[protocol.Member]*peers.Request, len(whom))
	for _, id := range whom {
		p := j.cfg.Peers.Get(id)
		if p == nil {
			continue
		}
		if r, err := p.Start(ctx, codec.KindChanges, body, nil, v.Times.Failover/2, 0); err == nil {
			r.Flush()
			requests[id] = &r
		}
	}
	for id, r := range requests {
		b, err := r.Finish()
		if err != nil {
			continue
		}
		a, err := decodeMessage(b)
		if err != nil {
			j.cfg.Peers.NoteMalformed(id, err)
			continue
		}
		answered(id, a)
	}
}

// sendToAll sends a message to the nodes that have a connection, and does not wait.
func (j *Journal) sendToAll(m message) {
	body := m.encode()
	for _, p := range j.cfg.Peers.All() {
		if c := p.Conn(); c != nil && takesAnnouncements(p) {
			_ = c.Send(codec.KindChanges, body) // without it, the change ends with its lifetime
		}
	}
}

// reasonToGiveUp returns the error of a round that is not over, or nil if it is to go on.
func (j *Journal) reasonToGiveUp(ctx context.Context, r *round, t *table) error {
	if j.cfg.Authority.FencedOff() {
		j.noteUnblocked()
		return failure.ErrFenced
	}
	if id := r.obstacle(t); id == 0 {
		j.noteUnblocked()
	} else if name := j.cfg.Members.NameOf(id); j.noteBlocked(name) {
		return fmt.Errorf("%w: other members list %s, which this node cannot reach", failure.ErrUnavailable, name)
	}
	if ctx.Err() == nil {
		return nil
	}
	var names []string
	for _, id := range r.lacking(t) {
		names = append(names, j.cfg.Members.NameOf(id))
	}
	return fmt.Errorf("%w: the change was not confirmed by %s", j.cfg.Gate.Ended(ctx), cmp.Or(strings.Join(names, ", "), "a quorum"))
}

// noteBlocked notes the obstacle of a round, and reports whether rounds have met one for a failover. The node then keeps
// trying in the background, so that it notices the end of that state.
func (j *Journal) noteBlocked(member string) (forLong bool) {
	j.mu.Lock()
	isNew := j.status.blockedSince == 0
	if isNew {
		j.status.blockedSince = j.cfg.Clock.Uptime()
	}
	j.status.Unreached = member
	forLong = j.isBlocked()
	logs := forLong && len(j.caches) > 0 && !j.status.loggedBlocked
	j.status.loggedBlocked = j.status.loggedBlocked || logs
	j.mu.Unlock()
	if isNew {
		j.owe(debt{})
	}
	if logs {
		j.cfg.Log.Warn("cluster: changes of local caches fail here, because other members list a member that this node cannot reach", "member", member)
	}
	return forLong
}

// isBlocked is called with mu held.
func (j *Journal) isBlocked() bool {
	since := j.status.blockedSince
	return since != 0 && j.cfg.Clock.Uptime()-since >= j.cfg.Members.View().Times.Failover
}

func (j *Journal) noteUnblocked() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.status.blockedSince, j.status.loggedBlocked = 0, false
}
