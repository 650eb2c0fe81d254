package node

import (
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/wire"
)

// A value that is sent cannot be taken back. If it comes too late, it has used the link in vain, and its caller
// does not know what became of it. So a Set waits at its caller while the connection that it needs has a
// long backlog, and is refused when too little of its time is left. Other writes are small, and are always sent.

const (
	// backlogShare is the part of its time that a Set may spend behind one backlog. It and its answers may meet four.
	backlogShare = 5
	// maxBacklog bounds that for a Set with much time, because reads and leases wait behind the same backlog.
	maxBacklog = 200 * time.Millisecond
	// leastTimeLeft is how much time a Set must have left to go on waiting.
	leastTimeLeft = 3 * lastRetry
)

// admit reports whether a Set may be sent now. If not, the attempt has ended.
func (t *attempt) admit(o *op, size int, when timing) bool {
	busy := t.busyReceiver(o, size, min(when.left()/backlogShare, maxBacklog))
	if busy == nil {
		return true
	}
	t.err = wire.ErrOverloaded
	if when.left() < leastTimeLeft {
		t.barred = true
		t.err = fmt.Errorf("%w: more data waits for %s than can arrive in time", ErrOverloaded, busy.Name)
	}
	return false
}

// busyReceiver returns a member to which this node would send the value, and whose backlog is over the limit.
func (t *attempt) busyReceiver(o *op, size int, limit time.Duration) *members.Holder {
	if t.isRemote() {
		if t.owner.Peer.Backlog(size).Wait > limit {
			return t.owner
		}
		return nil
	}
	for _, at := range t.view.Ring.Holders(ring.SlotOf(o.hash)) {
		h := &t.view.Holders[at]
		if h.Peer != nil && h.Peer.Backlog(size).Wait > limit {
			return h
		}
	}
	return nil
}
