package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/peers"
	"github.com/peercache/peercache/cluster/internal/retry"
	"github.com/peercache/peercache/internal/protocol"
)

// IfAbsent makes a Set store its value only if the key has none. Otherwise Set returns ErrChanged. Like
// a plain Set, it is refused after a deletion within Options.KeepDeleted.
func IfAbsent() SetOption { return IfVersion(Version{}) }

// IfPresent makes a Set replace the key's value, and never create one. Without a value Set returns
// ErrNotFound. That is an ErrDeleted too if the owner remembers a Delete of the key, see Item.Deleted.
// It is an ErrMaybeDeleted too if Options.KeepDeleted cannot rule out a recent deletion.
func IfPresent() SetOption { return SetOption{only: condition{present: true}} }

// IfVersion makes a Set store its value only if nothing has changed since a read, as SetIf does.
func IfVersion(read Version) SetOption { return SetOption{only: condition{depends: true, on: read.on}} }

// condition is what must hold at the owner for a Set to take effect. The zero condition always holds.
type condition struct {
	present, depends bool
	on               protocol.Basis
}

var errConditions = errors.New("cluster: Set takes one of IfAbsent, IfPresent and IfVersion, and other calls take none")

// give gives a write this condition, or the one in the options.
func (c condition) give(w *protocol.WriteCall, opts []SetOption) error {
	for i := range opts {
		switch only := opts[i].only; {
		case only == condition{}:
		case c != condition{}:
			return errConditions
		default:
			c = only
		}
	}
	w.Present, w.Depends, w.On = c.present, c.depends, c.on
	return nil
}

// noCondition returns an error if the options have a condition.
func noCondition(opts []SetOption) error {
	return condition{present: true}.give(new(protocol.WriteCall), opts)
}

// unmet reports whether the owner has said that the key has no value to replace, or has one although it
// must not. It checks the stamp first, so no earlier attempt has taken effect either.
func (o *writeOp) unmet() bool {
	a := &o.answer
	return o.write.Present && a.Status == protocol.Missing || a.Status == protocol.Changed && a.Certain
}

var (
	errMissingDeleted = fmt.Errorf("%w: %w", ErrNotFound, ErrDeleted)
	errMissingInDoubt = fmt.Errorf("%w: %w", ErrNotFound, ErrMaybeDeleted)
)

// whyMissing returns the error of a Set that has found no value to replace.
func whyMissing(a *protocol.Answer) error {
	switch {
	case a.InDoubt:
		return errMissingInDoubt
	case a.Certain:
		return errMissingDeleted
	}
	return ErrNotFound
}

var errNoConditions = errors.New("cluster: the key's owner speaks a protocol before 5.3")

// mayDecide returns an error unless a member can decide the condition of a write. An older one knows
// IfAbsent, but cannot answer it with a stamp.
func (o *op) mayDecide(w *protocol.WriteCall, p *peers.Peer) error {
	if !w.Present && !(w.Absent() && o.kind == codec.KindSet && o.writeTimeout > 0 && o.past != retry.StampRefused) {
		return nil
	}
	v, err := p.Speaks()
	if err == nil && !codec.HasConditions.In(v) {
		return errNoConditions
	}
	return err
}

// setAtOlderOwner goes on with a Set whose condition the owner cannot decide. It reads the key, decides
// here, and sends a write that depends on the read. The read can be repeated while the owner hangs.
func (n *Node) setAtOlderOwner(ctx context.Context, o *writeOp, begun time.Duration) error {
	deadline := begun + max(n.cfg.RequestTimeout, o.writeTimeout)
	ctx, cancel := context.WithTimeout(ctx, deadline-n.clock.Uptime())
	defer cancel()
	for { // the owner's answers set the pace
		var f found
		_, err := n.readWhole(ctx, o.namespace, o.hash, o.key, &f)
		switch has := err == nil; {
		case errors.Is(err, context.DeadlineExceeded) && n.timeout(ctx) > lastRetry:
			continue
		case errors.Is(err, errFenced):
			return errFenced // without ErrNotFound
		case !has && !isMiss(err):
			return o.inDoubt(&o.answer, err)
		case o.past == retry.InDoubt && (!has || f.Version > o.write.Stamp.Version): // an attempt at a former owner may be the cause
			return errUnproved
		case !has && o.write.Present:
			o.answer = protocol.Answer{Status: protocol.Missing, Certain: f.deleted, AtBackup: f.atBackup}
			return ErrNotFound
		case has && !o.write.Present:
			o.answer = protocol.Answer{Status: protocol.Changed}
			return ErrChanged
		}
		next := writeOp{op: o.op, write: o.write}
		next.past, next.write.Stamp = retry.StampRefused, protocol.Stamp{}
		next.write.Present, next.write.Depends, next.write.On = false, true, protocol.Basis{Entry: f.Version}
		_, err = n.do(ctx, &next.op, &next.write, &next.answer)
		if err = next.inDoubt(&next.answer, err); !errors.Is(err, ErrChanged) {
			o.answer = next.answer
			return err
		}
	}
}
