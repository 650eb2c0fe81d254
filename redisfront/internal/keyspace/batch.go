package keyspace

import (
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/redisfront/internal/budget"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// Width is how many keys of a batch are in flight at most.
const Width = 128

// giveUpAfter is how long a batch starts further calls after one has found the cluster unavailable.
// Otherwise the timeouts of its keys would add up.
const giveUpAfter = time.Second

var errNotRun = fmt.Errorf("%w: the command was not run, because those before it have failed for %v", cluster.ErrUnavailable, giveUpAfter)

// ErrNoMemory says that the connection has no room for a reply. The command has changed nothing.
var ErrNoMemory = errors.New("no memory for the reply")

// Kind has what a batch must know of a command beyond its Op.
type Kind uint8

const (
	// Removes leaves a tombstone even if the key has no value.
	Removes Kind = 1 << iota
	// Decides says that the client acts on the reply, as with a lock or a counter. If KeepDeleted
	// refuses the write, the step fails.
	Decides
	// Alone shares no write with other commands of a pipeline.
	Alone
	ignoresValue
	dropsValue

	// OnlyRemoves is DEL. It needs to know only whether the key has a value.
	OnlyRemoves = Removes | ignoresValue
	// OnlyDrops stands for a write that was refused for its size. Its Op does not run.
	OnlyDrops = Alone | dropsValue
)

// Step is a command on one key.
type Step struct {
	// Reply is the result, unless Err says that the cluster has failed.
	Reply resp.Reply
	Err   error
	// Dropped says that KeepDeleted has refused the write for certain. Reply is as if the command
	// had run just before the deletion.
	Dropped bool

	place
	op     keyop.Op
	kind   Kind
	next   *Step        // of the same key
	held   int          // bytes of Reply in the batch's Memory
	room   int64        // bytes of Runner.large, for the unit that begins here
	slow   bool         // the last try of the unit that begins here has worked for over maxRetried
	record keyop.Record // of the unit that begins here

	edited []byte        // the owner's reply to the unit that begins here, see addEdit
	waited time.Duration // for an owner that has declined that unit
}

type place struct {
	space *Space
	key   string // in the cache
}

// Batch is a list of steps that have arrived together. Steps of one key run in their order, and
// different keys run at the same time. One goroutine uses it, and workers help during Run.
type Batch struct {
	Runner *Runner
	Memory *budget.Account
	Steps  []Step

	ran     int // steps
	atomic  bool
	watch   *Watch // during RunWatched
	last    map[place]*Step
	keys    []*Step // the first step of each key
	waiting []*Step // those of them that need a call of their own now
	sets    sets

	taken   atomic.Int64 // of waiting
	held    atomic.Int64 // bytes of replies in Memory
	giveUp  atomic.Int64 // after Runner.start; 0: nothing has failed
	helpers sync.WaitGroup
}

// Add appends a step. The Op's arguments must not change before Reset.
func (b *Batch) Add(d Database, op keyop.Op, kind Kind) {
	s := d.Find(op.Key)
	s.OnKey(op.Key, op.Access >= keyop.Overwrites && kind&Removes == 0)
	b.Steps = append(b.Steps, Step{place: place{s, s.inner(op.Key)}, op: op, kind: kind})
}

// Run runs the steps that were added since the last Run. If atomic is true, all steps of a key
// are one read or one write.
func (b *Batch) Run(atomic bool) {
	steps := b.Steps[b.ran:]
	if len(steps) == 0 {
		return
	}
	b.ran, b.atomic = len(b.Steps), atomic
	certain := b.refuseDisputed(steps)
	b.run(steps)
	if !certain && slices.ContainsFunc(steps, func(s Step) bool { return s.Err == nil }) {
		b.refuseDisputed(steps) // the node was cut off, and the patterns may have changed meanwhile
	}
}

func (b *Batch) run(steps []Step) {
	if len(steps) == 1 && steps[0].Err == nil {
		b.call(&steps[0], nil)
		return
	}
	b.group(steps)
	for keys := range slices.Chunk(b.keys, Width) {
		b.runTogether(keys)
	}
	b.keys, b.waiting = b.keys[:0], nil
}

// group links the steps of each key.
func (b *Batch) group(steps []Step) {
	if b.last == nil {
		b.last = make(map[place]*Step)
	}
	for i := range steps {
		s := &steps[i]
		if s.Err != nil {
			continue
		}
		if before := b.last[s.place]; before != nil {
			before.next = s
		} else {
			b.keys = append(b.keys, s)
		}
		b.last[s.place] = s
	}
	clear(b.last)
}

// work runs keys until all are taken.
func (b *Batch) work() {
	for i := b.taken.Add(1) - 1; i < int64(len(b.waiting)); i = b.taken.Add(1) - 1 {
		first := b.waiting[i]
		err := first.Err // from runSets
		first.Err = nil
		if err != nil && !errors.Is(err, calls.ErrDeclined) {
			b.settle(unit{b, first, nil}, err)
			continue
		}
		for first != nil {
			end := b.endOfUnit(first)
			b.call(first, end)
			first = end
		}
	}
}

// endOfUnit returns the first step that cannot share a call with first. The commands of a
// pipeline share one if no client can tell. With KeepDeleted one could, because a write may be refused.
func (b *Batch) endOfUnit(first *Step) *Step {
	if b.atomic {
		return nil
	}
	shares := func(s *Step) bool {
		return s.kind&(Removes|Alone) == 0 && (!s.space.KeepDeleted || s.op.Access < keyop.Overwrites)
	}
	end := first.next
	for shares(first) && end != nil && shares(end) {
		end = end.next
	}
	return end
}

// call runs the steps from first to before end in one call of the cache.
func (b *Batch) call(first, end *Step) {
	u, err := unit{b, first, end}, errNotRun
	if !b.hasGivenUp() {
		err = u.runInBudget(b.Runner.ctx)
	}
	first.record = keyop.Record{} // its value is in no budget
	if err != nil {
		b.settle(u, err)
	}
}

// hasGivenUp reports whether giveUpAfter has passed.
func (b *Batch) hasGivenUp() bool {
	at := b.giveUp.Load()
	return at != 0 && int64(time.Since(b.Runner.start)) >= at
}

// settle decides what the steps of a unit answer after its call has failed.
func (b *Batch) settle(u unit, err error) {
	first, end := u.first, u.end
	switch {
	case (errors.Is(err, cluster.ErrTooLarge) || errors.Is(err, ErrNoMemory) || errors.Is(err, errOneByOne)) && !b.atomic && first.next != end:
		// Nothing was stored, and only one may be to blame.
		u.dropReplies()
		for s := first; s != end; s = s.next {
			b.call(s, s.next)
		}
		return
	case errors.Is(err, cluster.ErrTooLarge) && u.replaces():
		// Many clients go on after the refusal, and would read the old value for ever.
		if kept := u.drop(b.Runner.ctx); kept != nil {
			err = fmt.Errorf("%w: %v", err, kept)
		}
	case errors.Is(err, cluster.ErrUnavailable), errors.As(err, new(*cluster.PartialError)):
		b.giveUp.CompareAndSwap(0, int64(time.Since(b.Runner.start)+giveUpAfter))
	case errors.Is(err, cluster.ErrDeleted) && !errors.Is(err, cluster.ErrMaybeDeleted) && !u.has(Decides) && u.isLate(b.Runner.ctx):
		first.Dropped, err = true, nil
	}
	if err == nil {
		return
	}
	u.dropReplies()
	for s := first; s != end; s = s.next {
		s.Err = err
	}
}

// smallReply is the size up to which a reply is not counted. The number of steps bounds these.
const smallReply = 512

// Hold reserves memory for a reply until Reset, and reports whether there was room.
func (b *Batch) Hold(size int) bool {
	if size <= smallReply {
		return true
	}
	if !b.Memory.Take(size) {
		return false
	}
	b.held.Add(int64(size))
	return true
}

// holdReply is Hold for a step, whose reply may be dropped before Reset.
func (b *Batch) holdReply(s *Step) bool {
	size := s.Reply.Size()
	if !b.Hold(size) {
		return false
	}
	if size > smallReply {
		s.held = size
	}
	return true
}

// Truncate forgets the steps from n on. Those before them must have run.
func (b *Batch) Truncate(n int) {
	clear(b.Steps[n:])
	b.Steps, b.ran = b.Steps[:n], n
}

// Reset empties the batch, and forgets its failures.
func (b *Batch) Reset() {
	b.Truncate(0)
	b.Memory.Give(int(b.held.Swap(0)))
	b.giveUp.Store(0)
	if cap(b.Steps) > 16*Width {
		b.Steps, b.last, b.keys = nil, nil, nil
	}
}

// KeyHash stands for a key of one cache, within this process. The key itself may be a secret.
type KeyHash uint64

var keySeed = maphash.MakeSeed()

// KeyHash returns the hash of the step's key.
func (s *Step) KeyHash() KeyHash { return KeyHash(maphash.Comparable(keySeed, s.place)) }

// CacheName returns the cache of the step's key.
func (s *Step) CacheName() string { return s.space.Cache.Name() }

// RemovedProtected reports whether the step has deleted a key in a cache with KeepDeleted, even one without a value.
func (s *Step) RemovedProtected() bool {
	return s.space.KeepDeleted && s.kind&Removes != 0 && s.Err == nil && s.Reply.Type != resp.TypeError
}

// MissedProtected reports whether the step has read a cache with KeepDeleted, and got a null or an empty collection.
func (s *Step) MissedProtected() bool {
	if !s.space.KeepDeleted || s.op.Access >= keyop.Overwrites || s.Err != nil {
		return false
	}
	switch s.Reply.Type {
	case resp.TypeNull, resp.TypeArray, resp.TypeMap, resp.TypeSet:
		return len(s.Reply.Items) == 0
	}
	return false
}
