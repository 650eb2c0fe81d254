package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/jsonvalue"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/memory"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/protocol"
)

// Source says where a value came from.
type Source struct {
	kind string // as String returns it; empty: none, or another node
	peer string // the other node
}

var (
	sourceOwned  = Source{kind: "owned"}
	sourceBackup = Source{kind: "backup"}
	sourceLoaded = Source{kind: "loaded"}
)

// String returns "owned", "backup", "near", "peer NAME", "loaded", or "none".
func (s Source) String() string {
	if s.peer != "" {
		return "peer " + s.peer
	}
	return cmp.Or(s.kind, "none")
}

// hit looks into this node's memory for the application, and counts a hit.
func (n *Node) hit(ns *registry.Namespace, hash uint64, key string, f *found) bool {
	place := n.memory.Find(ns, hash, key, &f.Hit)
	if place == 0 || n.Gate.Shut.Load() { // writes do not wait for the copies of a node that has said goodbye
		return false
	}
	if place == memory.AsBackup {
		f.source = sourceBackup
		ns.Counts.Hits.AddBackup()
	} else {
		ns.Counts.Hits.Add(f.Kind)
	}
	n.HotKeys.NoteRead(ns.Name, key)
	return true
}

// counted counts a read of the application that asked others, and returns its error.
func counted(ns *registry.Namespace, f *found, err error) error {
	switch {
	case failure.IsMiss(err), err == nil && f.source == sourceLoaded:
		ns.Counts.Misses.Add(1)
	case err == nil && f.source == sourceOwned:
		ns.Counts.Hits.Add(cache.Owned)
	case err == nil && f.source == sourceBackup:
		ns.Counts.Hits.AddBackup()
	case err == nil:
		ns.Counts.FromPeers.Add(1)
	case !errors.Is(err, context.Canceled):
		countFailedRead(ns, err)
	}
	return err
}

// countedUnless is counted, but leaves out the failure of a read that may be retried.
func countedUnless(retried bool, ns *registry.Namespace, f *found, err error) error {
	if retried && err != nil && !failure.IsMiss(err) {
		return err
	}
	return counted(ns, f, err)
}

func countFailedRead(ns *registry.Namespace, err error) {
	ns.Counts.FailedReads.Add(1)
	if errors.Is(err, failure.ErrOverloaded) {
		ns.Counts.OverloadedReads.Add(1)
	}
}

// found is the result of a read.
type found struct {
	cache.Hit
	basis   protocol.Basis // if there is no value
	deleted bool           // if there is no value: see Item.Deleted
	miss    ownersMiss     // if there is no value
	source  Source         // zero: this node's memory
	grant   *grant         // this node is to load the value
	loading bool           // another reader does
	awaited *turnID        // the turn of that reader
	landing *landing       // if other readers may have the same answer

	incompleteFrom jsonvalue.Origin // of a decoded value that is incomplete
	forUpdate      bool             // set before the read: an update may repeat it, and counts a failure itself
}

// grant is an owner's answer that this node has the turn to load a value.
type grant struct {
	owner  *members.Holder
	number uint64
}

// turnID names a turn in the cluster. Its number is 0 if the owner has not named it.
type turnID struct {
	owner  protocol.Member
	hash   uint64
	number uint64
}

// read asks a key's owner for its value. *f is zero before.
func (n *Node) read(ctx context.Context, o *op, f *found) error {
	if place := n.flights.placeOf(o.hash); o.mayLead() && place.lead(o.ref(), n.clock.Uptime()) {
		defer func() { place.land(f, n.clock.Uptime()) }()
	}
	var a protocol.Answer
	h, err := n.sendToOwner(ctx, o, nil, &a)
	return n.heard(o, h, &a, err, f)
}

// heard notes what a key's owner has answered to a read. *f is zero before.
func (n *Node) heard(o *op, h *members.Holder, a *protocol.Answer, err error, f *found) error {
	switch {
	case errors.Is(err, failure.ErrFenced) && !o.want.Load:
		return errFencedMiss
	case a.Status == protocol.Missing && a.Taken != 0:
		f.basis = protocol.Basis{Newest: a.Newest, Count: a.Generation.Count, Owner: h.ID, Taken: a.Taken}
		f.deleted = a.DeletionKnown
		f.miss = missOf(a)
	case !o.want.Load && (a.Status == protocol.YourTurn || a.Status == protocol.Loading):
		return fmt.Errorf("%w: %s speaks of a loader, and this call has none", failure.ErrUnavailable, h.Name)
	case a.Status == protocol.YourTurn:
		f.grant = &grant{owner: h, number: a.Turn}
	case a.Status == protocol.Loading:
		f.loading = true
		f.awaited = &turnID{owner: h.ID, hash: o.hash, number: a.Turn}
	case err == nil:
		n.takeValue(a, sourceOf(h, a), f)
	}
	return err
}

// takeValue notes the value of an answer.
func (n *Node) takeValue(a *protocol.Answer, from Source, f *found) {
	f.Value, f.Version, f.source = a.Value, a.Version, from
	if a.Left > 0 {
		f.Expires = n.clock.Uptime() + a.Left
	}
}

// sourceOf says where the value of an answer comes from.
func sourceOf(h *members.Holder, a *protocol.Answer) Source {
	switch {
	case a.Loaded:
		return sourceLoaded
	case h.Peer == nil:
		return sourceOwned
	}
	return Source{peer: h.Name}
}

// readWhole asks a key's owner for its value and its tags. It takes no lease, because the write that
// follows would have to revoke that. *f is zero before.
func (n *Node) readWhole(ctx context.Context, ns *registry.Namespace, hash uint64, key string, f *found) (tags []uint64, err error) {
	ctx, end := n.callbacks.Observe(ctx, callback.StepCall, "get", ns.Name)
	defer func() { end.With(err) }()
	var a protocol.Answer
	o := reading(ns, hash, key, codec.Want{Near: protocol.NoLease})
	h, err := n.sendToOwner(ctx, o, nil, &a)
	return a.Tags, n.heard(o, h, &a, err, f)
}

// readOnce makes one attempt to read a key at its owner. Unlike Node.sendToOwner it does not count towards the
// limit of calls that wait. *f is zero before.
func (n *Node) readOnce(ctx context.Context, o *op, f *found) error {
	var (
		a protocol.Answer
		t attempt
	)
	now := n.clock.Uptime()
	n.makeAttempt(ctx, o, nil, &a, &t, gate.Timing{Now: now, Deadline: now + n.cfg.RequestTimeout})
	switch {
	case t.barred:
		return t.err
	case t.err != nil:
		return unanswered(t.owner, t.err)
	case n.needsAnother(o, &a, &t):
		return unanswered(t.owner, failure.ErrNotServed)
	}
	err := n.heard(o, t.owner, &a, n.answerError(&a), f)
	if failure.IsMiss(err) && o.namespace.Number != registry.Unlisted {
		n.dropOwnCopies(ctx, o)
	}
	return err
}

// settledAfter is the age at which a value no longer counts as often written.
const settledAfter = time.Minute

// wantsExtension reports whether a read asks for an extended lease. That costs a revoke at the key's next write, so it
// pays only if this node is likely to read the key again before.
func (n *Node) wantsExtension(o *op, now time.Duration) bool {
	if !n.cfg.ExtendsNear || o.want.Near <= protocol.NoLease {
		return false
	}
	if o.namespace.Counts.IsReadMostly(len(n.members.View().Table.Active), now) {
		return true
	}
	justEnded := n.store.NearVersion(o.ref())
	return justEnded != 0 && n.clock.Age(justEnded) >= settledAfter
}
