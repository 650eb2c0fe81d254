package node

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/protocol"
)

const (
	// A batch has at most batchWrites writes. It takes no further one once they have batchBytes.
	batchWrites = 128
	batchBytes  = 1 << 20
	// besideWrite is about what an owner charges for a write beside its key and value.
	besideWrite = 512
	// batchPatience is how long the caller's goroutine waits for all first attempts of a batch. After that
	// each call has a goroutine, so that an owner that hangs does not delay the retries at others.
	batchPatience = 50 * time.Millisecond
)

// batch is the reads of a GetMany, or some writes of a SetMany or a Delete, all of one cache. The caller's
// goroutine begins the first attempt of each, so that their frames leave together. A call whose first attempt
// is late or fails goes on alone, in a goroutine.
//
// Add calls, and then call Run. To make room in between, call send or sendAndWait.
type batch struct {
	n      *Node
	calls  []batchCall
	hashes []uint64 // of the keys of its writes
	bytes  int      // that the owners charge for its writes

	waiting *registry.Waiting // counts the batch as one call; nil: it is not counted
	lent    atomic.Bool       // a call that goes on alone has the batch's place in waiting
	groups  sync.WaitGroup    // the goroutines of readGroups
	alone   errgroup.Group    // the goroutines of calls that go on alone
	limit   int               // of alone
}

// batchCall is a call in a batch. One goroutine at a time has it.
type batchCall struct {
	writeOp // a read leaves its write zero
	attempt attempt
	ctx     context.Context
	step    string          // if not empty, an Observer sees the call as a step with this name
	end     callback.Ending // of that step
	done    bool            // the caller has its result

	// The caller's:
	found *found // nil for a write
	err   *error
}

// writeOrNil returns the call's write, or nil for a read.
func (c *batchCall) writeOrNil() *protocol.WriteCall {
	if c.found != nil {
		return nil
	}
	return &c.write
}

// newBatch returns an empty batch. At most limit of its calls go on alone at a time.
func (n *Node) newBatch(limit int) *batch {
	b, ok := n.batches.Get().(*batch)
	if !ok {
		b = &batch{n: n}
	}
	if b.limit != limit {
		b.limit = limit
		b.alone.SetLimit(limit)
	}
	return b
}

// add appends a zero call, whose error goes to *err. The result is valid until the next add.
func (b *batch) add(err *error) *batchCall {
	last := len(b.calls)
	b.calls = slices.Grow(b.calls, 1)[:last+1] // all spare capacity is zero
	c := &b.calls[last]
	c.err = err
	return c
}

// addRead adds a read, whose result goes to *f and *err.
func (b *batch) addRead(o op, f *found, err *error) {
	c := b.add(err)
	c.op = o
	c.found = f
}

// hasRoomFor reports whether the batch takes a write of the key with that hash. Its writes have different keys.
func (b *batch) hasRoomFor(hash uint64) bool {
	room := min(batchBytes, b.n.cfg.Memory/writeShare/4) // an owner with the same Memory does not refuse that much
	return len(b.calls) < batchWrites && int64(b.bytes) <= room && !slices.Contains(b.hashes, hash)
}

// addWrite adds the write that build makes, unless that fails. Its result goes to *err. For step, see batchCall.
func (b *batch) addWrite(step string, err *error, build func(*writeOp) error) {
	c := b.add(err)
	*err = build(&c.writeOp)
	if *err != nil {
		b.calls = slices.Delete(b.calls, len(b.calls)-1, len(b.calls))
		return
	}
	c.step = step
	b.hashes = append(b.hashes, c.hash)
	b.bytes += besideWrite + len(c.key) + len(c.write.Value)
}

// Run sends the calls, waits for all results, and ends the use of the batch.
func (b *batch) Run(ctx context.Context) {
	b.sendAndWait(ctx)
	if cap(b.calls) <= 2*keptKeys {
		b.n.batches.Put(b) // not deferred: after a panic the batch is not empty
	}
}

// sendAndWait sends the calls, and waits for all results. The batch then takes further calls.
func (b *batch) sendAndWait(ctx context.Context) {
	defer b.wait() // also if the Observer panics
	b.send(ctx)
}

// send makes the first attempt of each call, and empties the batch.
func (b *batch) send(ctx context.Context) {
	if len(b.calls) == 0 {
		return
	}
	first := &b.calls[0]
	if b.waiting == nil && first.waiting().Enter() {
		b.waiting = first.waiting()
	}
	if first.found == nil {
		first.namespace.Counts.Writes.Add(uint64(len(b.calls)))
	}
	for i := range b.calls {
		c := &b.calls[i]
		c.ctx = ctx
		if c.step != "" {
			c.ctx, c.end = b.n.callbacks.Observe(ctx, callback.StepCall, c.step, c.namespace.Name)
		}
	}
	when := b.n.Gate.TimingFromNow(ctx, first.writeTimeout)
	if b.waiting == nil { // too many calls wait, so each must find room for itself
		for i := range b.calls {
			b.goOnAlone(&b.calls[i], when)
		}
	} else {
		b.makeFirstAttempts(ctx, when)
	}
	clear(b.calls)
	b.calls = b.calls[:0]
	b.hashes = b.hashes[:0]
	b.bytes = 0
}

// makeFirstAttempts begins all attempts, and then finishes them. Afterwards each call is done, or goes on alone.
func (b *batch) makeFirstAttempts(ctx context.Context, when gate.Timing) {
	n := b.n
	var groups []readGroup
	var later []*batchCall
	begun, parked := 0, 0
	for i := range b.calls {
		c := &b.calls[i]
		w, t := c.writeOrNil(), &c.attempt
		if w != nil && n.setAtOnce(&c.writeOp, when.Now) {
			b.deliver(c, nil, n.answerError(&c.answer))
			continue
		}
		c.begun = when.Now
		routed := n.route(&c.op, w, &c.answer, t, when.Now)
		if routed && w == nil && t.isRemote() {
			groups = b.addToGroup(groups, c)
			continue
		}
		if w == nil && parked >= b.limit { // each read that waits at this node takes memory
			later = append(later, c)
			continue
		}
		if w == nil && routed && len(n.giversOf(&c.op, t.view, when.Now)) > 0 { // alone it is hedged
			later = append(later, c)
			continue
		}
		if routed && t.readsFirst(&c.op) {
			later = append(later, c)
			continue
		}
		if w == nil {
			n.HotKeys.NoteRead(c.namespace.Name, c.key)
		}
		if routed {
			n.begin(c.ctx, &c.op, w, &c.answer, t, when)
		}
		if t.local != nil && len(t.local) == 0 {
			parked++
		}
		t.inBatch = true
		begun++
	}
	for i := range b.calls {
		b.calls[i].attempt.request.Flush()
	}
	for i, g := range groups {
		if begun == 0 && i == len(groups)-1 { // this goroutine has nothing else to do
			b.readGroup(ctx, g, when)
		} else {
			b.groups.Go(func() { b.readGroup(ctx, g, when) }) // ends by the deadline
		}
	}
	if begun > 0 {
		b.finishFirstAttempts(when)
	}
	for _, c := range later {
		b.goOnAlone(c, when)
	}
	b.groups.Wait()
}

// finishFirstAttempts waits for the attempts that have begun, until the batch's patience ends.
func (b *batch) finishFirstAttempts(when gate.Timing) {
	n := b.n
	patience := n.Gate.Timer(min(batchPatience, when.Left()/4))
	defer n.Gate.StopTimer(patience)
	patient := true
	for i := range b.calls {
		c := &b.calls[i]
		t := &c.attempt
		if !t.inBatch {
			continue
		}
		patient = patient && t.endsBefore(patience.C)
		if patient {
			n.finish(c.ctx, &c.op, &c.answer, t, when.Deadline)
		}
		switch {
		case !patient || t.err != nil:
			b.goOnAlone(c, when)
		case c.found == nil && c.answer.Status == protocol.Written:
			c.end.With(nil)
		case c.found != nil && !n.needsAnother(&c.op, &c.answer, t):
			b.deliver(c, t.owner, n.answerError(&c.answer))
		default:
			b.goOnAlone(c, when)
		}
	}
}

// goOnAlone gives a call a goroutine, in which it goes on like a single call. That gets a copy, so the
// batch can take further calls meanwhile.
func (b *batch) goOnAlone(inBatch *batchCall, when gate.Timing) {
	n, c := b.n, *inBatch
	counted := b.waiting != nil
	b.alone.Go(func() error { // ends by the call's deadline
		w, t := c.writeOrNil(), &c.attempt
		if t.inBatch {
			err := n.attemptUntilAnswered(c.ctx, &c.op, w, &c.answer, t, when)
			b.deliver(&c, t.owner, err)
			return nil
		}
		if w == nil {
			*c.err = n.Gate.Check(c.ctx) // it may have waited too long for a goroutine
			if *c.err != nil {
				return nil
			}
		}
		c.answer = protocol.Answer{}
		send := n.sendToOwner
		if counted && b.lent.CompareAndSwap(false, true) { // otherwise a batch of one call would count twice
			defer b.lent.Store(false)
			send = n.sendCounted
		}
		owner, err := send(c.ctx, &c.op, w, &c.answer)
		b.deliver(&c, owner, err)
		return nil
	})
}

// deliver gives the caller the result of a call's last attempt.
func (b *batch) deliver(c *batchCall, owner *members.Holder, err error) {
	if c.found != nil {
		*c.err = b.n.heard(&c.op, owner, &c.answer, err, c.found)
	} else {
		*c.err = b.n.concludeWrite(c.ctx, &c.writeOp, err)
	}
	c.done = true
	c.end.With(*c.err)
}

// wait returns when all calls that were sent have their results.
func (b *batch) wait() {
	_ = b.alone.Wait() // the errors are with the calls
	if b.waiting != nil {
		b.waiting.Leave()
		b.waiting = nil
	}
}

// writeShare is what part of Memory writes may take that wait for other members,
// beside it.
const writeShare = 8
