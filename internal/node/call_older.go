package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/retry"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/requestctx"
	"github.com/peercache/peercache/internal/wire"
)

// This file has what a caller does only because a member speaks an older protocol.

var (
	errNoReports    = errors.New("cluster: the key's owner speaks protocol 5.0")
	errNoConditions = errors.New("cluster: the key's owner speaks a protocol before 5.3")
	// errNoStamps ends a Set that may have been executed, at an owner that cannot check that.
	errNoStamps = errors.New("the answer of the last owner was lost, and this one speaks protocol 5.0")
)

// fitToOlderOwner returns an error if a member cannot execute a write. It drops a stamp that the member
// does not know, unless the write relies on that. After errNoReports the call goes on in removeAtOlderOwner,
// and after errNoConditions in setAtOlderOwner.
func fitToOlderOwner(w *protocol.WriteCall, owner *peers.Peer) error {
	stamped := w.Stamp.Version != 0
	// An older owner knows IfAbsent, but cannot answer it with a stamp.
	newCondition := w.If.Kind == protocol.IfPresent || w.If.Kind == protocol.IfAbsent && stamped
	if !w.Reports && !newCondition && !stamped && !w.Bounded && !w.KeepsAge {
		return nil
	}
	speaks, err := owner.Speaks()
	if err != nil {
		return err
	}
	if !compat.ForPeer(speaks).HasBounds() { // protocol 5.0 cannot even skip these flags
		w.Bounded, w.KeepsAge = false, false
	}
	if w.Reports && !compat.ForPeer(speaks).HasReports() {
		return errNoReports
	}
	if newCondition && !compat.ForPeer(speaks).HasConditions() {
		return errNoConditions
	}
	if stamped && !compat.ForPeer(speaks).HasStamps() {
		if w.Stamp.Within != 0 {
			return errNoStamps
		}
		w.Stamp = protocol.Stamp{}
	}
	return nil
}

// knowsOffers reports whether a member can read a write with an Offer.
func knowsOffers(owner *peers.Peer) bool {
	speaks, err := owner.Speaks()
	return err == nil && compat.ForPeer(speaks).HasValidates()
}

// setAtOlderOwner goes on with a Set whose condition the owner cannot decide. It reads the key, decides
// here, and sends a write that depends on the read. The read can be repeated while the owner hangs.
func (n *Node) setAtOlderOwner(ctx context.Context, o *writeOp) error {
	deadline := o.begun + max(n.cfg.RequestTimeout, o.writeTimeout)
	ctx, cancel := requestctx.WithTimeout(ctx, deadline-n.clock.Uptime())
	defer cancel()
	needsValue := o.write.If.Kind == protocol.IfPresent
	for { // the owner's answers set the pace
		var f found
		_, err := n.readWhole(ctx, o.namespace, o.hash, o.key, &f)
		hasValue := err == nil
		switch {
		case readsAgain(err, n.timeout(ctx) > lastRetry):
			continue
		case errors.Is(err, errFenced):
			return errFenced // without ErrNotFound
		case !hasValue && !isMiss(err):
			return o.admitDoubt(err)
		case o.past == retry.InDoubt && (!hasValue || f.Version > o.write.Stamp.Version): // an attempt at a former owner may be the cause
			return errUnproved
		case needsValue && !hasValue:
			o.answer = protocol.Answer{Status: protocol.Missing, DeletionKnown: f.deleted, AtBackup: f.miss.atBackup}
			return ErrNotFound
		case !needsValue && hasValue:
			o.answer = protocol.Answer{Status: protocol.Changed}
			return ErrChanged
		}
		next := writeOp{op: o.op, write: o.write}
		next.past = retry.StampRefused
		next.claims = false
		next.write.Stamp = protocol.Stamp{}
		next.write.If = protocol.UnchangedSince(protocol.Basis{Entry: f.Version})
		_, err = n.sendToOwner(ctx, &next.op, &next.write, &next.answer)
		err = next.admitDoubt(err)
		if !errors.Is(err, ErrChanged) {
			o.answer = next.answer
			return err
		}
	}
}

// removeAtOlderOwner removes a key whose owner does not report. It tries conditional deletions for half
// of the time. These lose against other writers, are not repeated, and end with their deadline. So
// if none succeeds, a plain Delete follows.
func (n *Node) removeAtOlderOwner(ctx context.Context, del op) (bool, error) {
	counting, cancel := requestctx.WithTimeout(ctx, n.timeoutWith(ctx, del.writeTimeout)/2)
	defer cancel()
	for { // the owner's answers set the pace
		removed, err := n.removeIfUnchanged(counting, del)
		if err == nil {
			return removed, nil
		}
		if !errors.Is(err, ErrChanged) {
			break
		}
	}
	o := writeOp{op: del}
	if _, err := n.sendToOwner(ctx, &o.op, &o.write, &o.answer); err != nil {
		return false, err
	}
	return false, fmt.Errorf("%w: its owner speaks protocol 5.0, and no conditional deletion succeeded", errUncounted)
}

// removeIfUnchanged reads a key and deletes what it has read.
func (n *Node) removeIfUnchanged(ctx context.Context, del op) (removed bool, err error) {
	var f found
	_, err = n.readWhole(ctx, del.namespace, del.hash, del.key, &f)
	if err != nil && !isMiss(err) {
		return false, err
	}
	o := writeOp{op: del}
	o.writeTimeout = 0 // ErrChanged must prove that this call has removed nothing
	o.write.If = protocol.UnchangedSince(protocol.Basis{Entry: f.Version})
	_, err = n.sendToOwner(ctx, &o.op, &o.write, &o.answer)
	return f.Version != 0, err
}

// olderMembersCanList returns an error if the listing must ask a member that cannot list keys.
func (l *listing) olderMembersCanList() error {
	for _, m := range members.Query(l.n.members, (*roster.Roster).Others) {
		asked := m.State == roster.Active || l.filter != nil && m.State == roster.Leaving
		if asked && !compat.ForPeer(m.Speaks).HasKeys() {
			return compat.TooOld("to list keys", m.Name, m.Speaks)
		}
	}
	return nil
}

// divide shares out the slots from the end of the page up to end. A member below protocol 5.3 lists its copies
// only by tag. Beside one, a listing without a filter asks each slot's owner alone.
func (l *listing) divide(v *members.View, end int) (shares []*share) {
	if l.filter != nil || v.Compat.ListedCopies() {
		return l.shareWithAll(v, end)
	}
	byOwner := make(map[*members.Holder]*share)
	for slot := l.page.Next.Slot(); slot < end; slot++ {
		h := v.Owner(slot)
		s := byOwner[h]
		if s == nil {
			s = &share{member: h, ask: codec.ListKeys{
				Cache: l.namespace.Name, From: max(l.page.Next, codec.SlotStart(slot)), Count: l.count - len(l.page.Keys),
			}}
			byOwner[h], shares = s, append(shares, s)
		}
		s.ask.Slots = append(s.ask.Slots, slot)
	}
	return shares
}

// membersThatCannotCount returns the members without CountKeys, and the protocol of each.
func (n *Node) membersThatCannotCount() map[protocol.Member]wire.Version {
	older := map[protocol.Member]wire.Version{}
	for _, m := range members.Query(n.members, (*roster.Roster).Others) {
		if !compat.ForPeer(m.Speaks).HasTallies() {
			older[m.ID] = m.Speaks
		}
	}
	return older
}

// canListCaches returns an error if a member cannot answer for CacheNames.
func canListCaches(m *roster.Record) error {
	if !compat.ForPeer(m.Speaks).HasCacheNames() {
		return compat.TooOld("to list caches", m.Name, m.Speaks)
	}
	return nil
}

// marginForOlderOwner returns how much to take off the TTL of a write that keeps the value's end.
//
// An owner of protocol 5.0 does not keep the expiry, and counts the TTL from when the write arrives.
// The read's answer and the write together travel about as long as the read took. So that time is
// taken off, or a value that is written all the time would never end.
func (r *round) marginForOlderOwner(w *result) time.Duration {
	if !w.write.KeepsExpiry {
		return 0
	}
	return r.readTook
}
