package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster/internal/members"
	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/cluster/internal/server"
	"github.com/peercache/peercache/cluster/internal/slots"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

const (
	// A round has at most roundWrites writes. It takes no further one once they have roundBytes.
	roundWrites = 128
	roundBytes  = 1 << 20
	// besideWrite is about what an owner charges for a write beside its key and value.
	besideWrite = 512
	// roundPatience is how long the caller's goroutine waits for all first attempts of a round. After that
	// each write has a goroutine, so that an owner that hangs does not delay the retries at others.
	roundPatience = 50 * time.Millisecond
)

// setRound is the writes of a SetMany that are in flight together. They have different keys. The caller's goroutine
// begins the first attempt of each. A write that needs more than that goes on like any Set, in a goroutine.
type setRound struct {
	n      *Node
	sets   []roundSet
	hashes []uint64 // of their keys
	bytes  int      // that their owners charge
	others sync.WaitGroup
}

type roundSet struct {
	writeOp
	flight
	err *error // the caller's
}

// flight is an attempt of a write that was begun without waiting for its answer.
type flight struct {
	view  *members.View
	owner *members.Holder // nil: it was not begun

	// At another member:
	request wire.Pending
	// At this node:
	local server.LocalCall
	call  protocol.Call

	landed bool // it has ended, with this error or an answer
	failed error
}

func (n *Node) newSetRound() *setRound {
	if r, ok := n.rounds.Get().(*setRound); ok {
		return r
	}
	return &setRound{n: n}
}

func (r *setRound) release() { r.n.rounds.Put(r) }

// takes reports whether the round has room for a write of the key with that hash.
func (r *setRound) takes(hash uint64) bool {
	room := min(roundBytes, r.n.cfg.Memory/writeShare/4) // an owner with the same Memory does not refuse that much
	return len(r.sets) < roundWrites && int64(r.bytes) <= room && !slices.Contains(r.hashes, hash)
}

// add adds the write that prepare makes. Its result goes to *err.
func (r *setRound) add(err *error, prepare func(*writeOp) error) {
	r.sets = append(r.sets, roundSet{err: err})
	last := len(r.sets) - 1
	s := &r.sets[last]
	if *err = prepare(&s.writeOp); *err != nil {
		r.sets = slices.Delete(r.sets, last, last+1)
		return
	}
	r.hashes, r.bytes = append(r.hashes, s.hash), r.bytes+besideWrite+len(s.key)+len(s.write.Value)
}

// run carries out the writes, and empties the round.
func (r *setRound) run(ctx context.Context) {
	if len(r.sets) == 0 {
		return
	}
	n, first := r.n, &r.sets[0]
	now, timeout := n.clock.Uptime(), n.timeoutWith(ctx, first.writeTimeout)
	// Like a GetMany, the round counts as one call. An Observer sees each write as a Set.
	if waiting := first.waiting(); n.cfg.Observer == nil && waiting.Enter() {
		defer waiting.Leave()
		r.begin(ctx, now, now+timeout)
	}
	for i := range r.sets {
		if s := &r.sets[i]; s.owner == nil {
			r.others.Go(func() { *s.err = n.write(ctx, &s.writeOp) }) // ends by the write's deadline
		}
	}
	r.finish(ctx, now+timeout, min(roundPatience, timeout/4))
	r.others.Wait()
	clear(r.sets)
	r.sets, r.hashes, r.bytes = r.sets[:0], r.hashes[:0], 0
}

// begin begins the first attempts, unless something is in their way.
func (r *setRound) begin(ctx context.Context, now, deadline time.Duration) {
	n, v := r.n, r.n.members.View()
	if n.barred(&r.sets[0].write, v) != nil || !n.authority.MayAnswerAt(now) {
		return
	}
	buf := n.buffers.Take()
	defer n.buffers.Give(buf)
	begun := uint64(0)
	for i := range r.sets {
		s := &r.sets[i]
		h := v.Owner(ring.SlotOf(s.hash))
		switch {
		case h == nil:
			continue
		case h.Peer == nil:
			if s.failed = n.stamp(&s.op, &s.write, nil); s.failed == nil {
				s.local = n.locals.Get().(server.LocalCall)
				s.call = n.writeHere(slots.Caller{Waiter: s.local}, &s.op, &s.write, now, deadline)
			}
		default:
			if s.failed = n.encodeWrite(buf, h.Peer, &s.op, &s.write); s.failed == nil {
				s.request, s.failed = h.Peer.Begin(ctx, s.kind, *buf, nil, deadline-now)
			}
		}
		s.view, s.owner, s.begun, s.landed = v, h, now, s.failed != nil
		begun++
	}
	for i := range r.sets {
		r.sets[i].request.Flush()
	}
	r.sets[0].namespace.Counts.Writes.Add(begun)
}

// finish waits for the attempts that have begun. It leaves a write to a goroutine if it is late, or has not succeeded.
func (r *setRound) finish(ctx context.Context, deadline, patience time.Duration) {
	n, patient := r.n, true
	t := n.timer(patience)
	defer n.stopTimer(t)
	for i := range r.sets {
		s := &r.sets[i]
		if s.owner == nil {
			continue
		}
		if patient = patient && s.endsBefore(n, t.C, &s.answer); patient {
			if s.land(ctx, n, &s.op, &s.answer, deadline) == nil && s.answer.Status == protocol.Written {
				continue
			}
		}
		r.others.Go(func() { // ends by the deadline
			_, err := n.pursue(ctx, &s.op, &s.write, &s.answer, deadline, &s.flight)
			*s.err = n.conclude(ctx, &s.writeOp, err)
		})
	}
}

// endsBefore waits until the attempt has ended or the timer fires, and reports whether the attempt was first.
func (f *flight) endsBefore(n *Node, timer <-chan time.Time, a *protocol.Answer) bool {
	switch {
	case f.landed:
		return true
	case f.local == nil:
		return f.request.EndsBefore(timer)
	case len(f.local) > 0: // cheaper than a select
		return true
	}
	select {
	case *a = <-f.local:
		n.locals.Put(f.local)
		f.landed = true
	case <-timer:
	}
	return f.landed
}

// land waits until the attempt has ended. Like Node.try, it puts the answer into *a.
func (f *flight) land(ctx context.Context, n *Node, o *op, a *protocol.Answer, deadline time.Duration) error {
	switch {
	case f.landed:
	case len(f.local) > 0:
		*a = <-f.local
		n.locals.Put(f.local)
	case f.local != nil:
		giveUp := func(call protocol.Call) bool { return n.slots.GiveUp(ring.SlotOf(o.hash), call) }
		f.failed = n.awaitHere(ctx, f.local, f.call, a, deadline-n.clock.Uptime(), giveUp)
		n.locals.Put(f.local)
	default:
		var b []byte
		if b, f.failed = f.owner.Peer.End(ctx, o.kind, &f.request); f.failed == nil {
			f.failed = n.decodeWritten(b, a, f.owner.Peer)
		}
	}
	f.landed = true
	return f.failed
}
