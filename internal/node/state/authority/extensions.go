package authority

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// Extensions tracks the lease extensions that this node holds and has granted. An extension renews all near copies of a node
// at once (protocol/extension.go). As with NearLeases, a node needs it from all members, and it covers only the copies
// requested since it last lapsed.
//
// A member cancels an extension by raising the epoch in its answers. The holder then extends none of its earlier copies.
//
// All methods may be called from any goroutine, also under a slot's lock. The zero value has no extensions.
type Extensions struct {
	mu     sync.Mutex // guards all fields
	held   NearLeases
	epochs map[protocol.Member]uint64 // the epoch in each member's last answer
	given  map[protocol.Member]extension
}

type extension struct {
	until time.Duration
	epoch uint64
}

// SetTable sets the members of a new routing table, and cancels the extensions granted to all other nodes. anew is as for
// NearLeases.Welcome.
func (e *Extensions) SetTable(members []protocol.Member, self protocol.Member, anew bool, now time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.held.Welcome(members, anew, timing.Extension, now)
	e.held.SetTable(&protocol.Table{Members: members}, self, now)
	maps.DeleteFunc(e.epochs, func(m protocol.Member, _ uint64) bool { return !slices.Contains(members, m) })
	for m := range e.given {
		if slices.Contains(members, m) {
			continue
		}
		if until := e.cancel(m); until <= now {
			delete(e.given, m)
		}
	}
}

// Answered records that member m has granted an extension, in answer to the request that this node sent at sent.
func (e *Extensions) Answered(m protocol.Member, sent time.Duration, epoch uint64, now time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.epochs == nil {
		e.epochs = make(map[protocol.Member]uint64)
	}
	if e.epochs[m] != epoch {
		e.epochs[m] = epoch
		e.held.since.Store(int64(now) + 1)
	}
	e.held.Answered(m, sent, timing.Extension, now)
}

// Give records that member m is granted an extension now, and returns the epoch for the answer.
func (e *Extensions) Give(m protocol.Member, now time.Duration) (epoch uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.given == nil {
		e.given = make(map[protocol.Member]extension)
	}
	x, known := e.given[m]
	// The last extension has lapsed. Raise the epoch, because a holder whose machine was suspended may not have noticed.
	if known && x.until <= now {
		x.epoch++
	}
	x.until = now + timing.Extension
	e.given[m] = x
	return x.epoch
}

// Until returns the time up to which this node has extended the leases of member m's near copies. It implements
// protocol.Extensions.
func (e *Extensions) Until(m protocol.Member) time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.given[m].until
}

// Cancel keeps m's present near copies from being extended beyond the time that it returns. It implements protocol.Extensions.
func (e *Extensions) Cancel(m protocol.Member) time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.cancel(m)
}

// CancelAll cancels the extension of every member. Call it after dropping entries without revoking their near copies, even
// if no entry was found, because a near copy may outlive an evicted entry.
func (e *Extensions) CancelAll() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for m := range e.given {
		e.cancel(m)
	}
}

func (e *Extensions) cancel(m protocol.Member) (until time.Duration) {
	x, known := e.given[m]
	if known {
		e.given[m] = extension{x.until, x.epoch + 1}
	}
	return x.until
}

// Extended says which of this node's near copies are extended: those requested at or after since stay valid until until.
func (l *Leases) Extended() (since, until time.Duration) {
	held := &l.Extensions.held
	until = min(held.held(), l.Near.held()) // read until before since, because NearLeases.renew writes them in the other order
	return time.Duration(max(held.since.Load(), l.Near.since.Load())), until
}
