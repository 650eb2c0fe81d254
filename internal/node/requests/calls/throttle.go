package calls

import (
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/wire"
)

// A value that is sent cannot be taken back. If it arrives after its deadline, it has wasted bandwidth, and its caller
// does not know the outcome. So a Set waits at its caller while the connection that it needs has a long send backlog,
// and is refused when too little of its time is left. Other writes are small, and are always sent.
//
// Only the owner knows the size of a read's value. So a congested owner tells the reader to ask again (it "puts the read
// off"), and the read then waits and ends in the same way.

const (
	// backlogShare limits the send backlog that a Set may queue behind to 1/backlogShare of its remaining time. The
	// Set, its replication and their answers may meet four such backlogs. The rest is a margin, because a backlog is
	// only estimated: with 5, a saturated link often wastes a quarter of its bandwidth on late Sets.
	backlogShare = 7
	// maxBacklog caps that backlog for a Set with a long timeout, because reads and leases wait behind the same backlog.
	maxBacklog = 200 * time.Millisecond
)

var errPutOff = fmt.Errorf("cluster: the value has no room yet: %w", wire.ErrNotSent)

// admit reports whether the send backlog is short enough for a Set to be sent now. If not, it ends the attempt with t.err.
func (t *attempt) admit(o *Op, size int, when gate.Timing) bool {
	busy := t.busyReceiver(o, size, min(when.Left()/backlogShare, maxBacklog))
	if busy == nil {
		return true
	}
	t.err = wire.ErrOverloaded
	ownTime := 2 * busy.Peer.Backlog(size).TimeFor(size) // the value travels twice: to the owner, and on to a backup
	if !o.hasTimeForAnother(when, ownTime) {
		t.barred = true
		t.err = fmt.Errorf("%w: more data waits for %s than can arrive in time", failure.ErrOverloaded, busy.Name)
	}
	return false
}

// notePutOff ends the attempt of a read that a congested owner has refused. If there is no time to retry, the error wraps
// ErrUnavailable and ErrTimeout, so that a fallback load runs, and a read that may wait for a failover continues.
func (t *attempt) notePutOff(o *Op, when gate.Timing) {
	t.err = errPutOff
	if !o.hasTimeForAnother(when, when.Now-t.askedAt) {
		t.barred = true
		t.err = fmt.Errorf("%w: %w: more data waits at %s than can arrive: %w", failure.ErrUnavailable, failure.ErrOverloaded, t.owner.Name, failure.ErrTimeout)
	}
}

// wasPutOff reports whether a congested owner has refused the attempt. Call it only for an attempt that was sent.
func (t *attempt) wasPutOff() bool { return t.barred || errors.Is(t.err, errPutOff) }

// hasTimeForAnother reports whether a call has time for the next backoff pause, and for an attempt of duration takes.
func (o *Op) hasTimeForAnother(when gate.Timing, takes time.Duration) bool {
	pause := min(when.Now-o.begun+gate.FirstRetry, gate.LastRetry) // an upper bound for the next pause, because the pauses double
	return when.Left() >= 2*pause+max(pause, takes)
}

// busyReceiver returns a member to which this node would send the value, and whose backlog is over the limit.
func (t *attempt) busyReceiver(o *Op, size int, limit time.Duration) *members.Holder {
	if t.isRemote() {
		if t.owner.Peer.Backlog(size).Wait > limit {
			return t.owner
		}
		return nil
	}
	for _, at := range t.view.Ring.Holders(ring.SlotOf(o.Hash)) {
		h := &t.view.Holders[at]
		if h.Peer != nil && h.Peer.Backlog(size).Wait > limit {
			return h
		}
	}
	return nil
}
