package keyspace

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

const (
	// maxValue is the highest cluster.Config.MaxValue. A command does not build a longer value.
	maxValue = 16 << 20
	// largeCollection is the size above which a command on a hash or set needs a permit.
	largeCollection = 32 << 10
	// maxWork bounds the time of a unit, because each of its steps may read and write the whole value.
	// A step counts as maxStep at most, so a pause of the process cannot end a unit.
	maxWork, maxStep = 3 * time.Second, time.Second
	// The steps of a pipeline go on one by one after maxShared, because they share a timeout. After maxRetried
	// they share no second try, because they would lose to the key's other writers again and again.
	maxShared, maxRetried = 900 * time.Millisecond, 10 * time.Millisecond
)

var errTooSlow = fmt.Errorf("%w: the commands of a block may work on one key for %v, and these changed nothing", cluster.ErrTooLarge, maxWork)

// errOneByOne makes settle run each step of a pipeline in a call of its own.
var errOneByOne = errors.New("the commands cannot share a write")

// unit is the steps of one key from first to before end. They share one call of the cache.
type unit struct {
	batch      *Batch
	first, end *Step
}

func (u unit) access() (most keyop.Access) {
	for s := u.first; s != u.end; s = s.next {
		most = max(most, s.op.Access)
	}
	return most
}

func (u unit) has(kind Kind) bool {
	for s := u.first; s != u.end; s = s.next {
		if s.kind&kind != 0 {
			return true
		}
	}
	return false
}

// apply runs the steps on a record, and reserves memory for each reply. After an error the record
// must not be stored. The record escapes to the heap, so it is a part of the step.
func (u unit) apply(r keyop.Record, now int64) (*keyop.Record, error) {
	u.dropReplies() // of an earlier try
	divisible := !u.batch.atomic && u.first.next != u.end
	if divisible && u.first.slow {
		return nil, errOneByOne
	}
	record := &u.first.record
	*record = r
	record.Limit, record.MaxValue = maxValue, u.batch.Runner.node.MaxValue()
	var worked, before time.Duration
	if u.first.next != u.end {
		before = time.Since(u.batch.Runner.start)
	}
	for s := u.first; ; s = s.next {
		if !u.step(s, record, now) {
			return nil, ErrNoMemory
		}
		if record.Changed {
			detach(&s.Reply)
		}
		if s.overflows() {
			u.grown(record, record.MaxValue+1)
		}
		if s.next == u.end {
			record.Flush()
			if len(record.Stored) > max(len(r.Stored), smallWrite) {
				u.grown(record, len(record.Stored))
			}
			err := u.takeRoom()
			u.first.slow = err == nil && worked > maxRetried
			return record, err
		}
		after := time.Since(u.batch.Runner.start)
		worked, before = worked+min(after-before, maxStep), after
		// A script's deletion may release a lock. The next holder's key must be new, with its own tags and TTL.
		releases := s.kind&Decides != 0 && r.Exists && !record.Exists
		if divisible && (releases || worked > maxShared) {
			return nil, errOneByOne
		}
		if worked > maxWork {
			return nil, errTooSlow
		}
	}
}

// step runs a command, and reports whether there is room for its reply. A decoded hash or set may
// take 30 times its size, and no budget has that. So only a few large ones are decoded at once.
func (u unit) step(s *Step, r *keyop.Record, now int64) bool {
	if r.Size() > largeCollection && keyop.TypeOf(r.Stored) != "string" {
		permits := u.batch.Runner.decoding
		permits <- struct{}{}
		defer func() { <-permits }()
	}
	s.Reply = s.op.Run(r, now)
	return u.batch.holdReply(s)
}

// detach copies the strings of a reply. A short one could keep a long value alive that the cache does not have.
func detach(r *resp.Reply) {
	if r.Type == resp.TypeBulk {
		r.Bytes = bytes.Clone(r.Bytes)
	}
	for i := range r.Items {
		detach(&r.Items[i])
	}
}

// dropReplies forgets the replies of the steps, and returns their memory.
func (u unit) dropReplies() {
	for s := u.first; s != u.end; s = s.next {
		if s.held != 0 {
			u.batch.Memory.Give(s.held)
			u.batch.held.Add(-int64(s.held))
		}
		s.Reply, s.held = resp.Reply{}, 0
	}
}
