package keyspace

import (
	"slices"

	"github.com/peercache/peercache/redisfront/internal/keyop"
)

// runTogether runs up to Width keys, each given by its first step. It answers what this node has in
// its memory, and gives each other key to a worker.
func (b *Batch) runTogether(keys []*Step) {
	if b.waiting = keys; len(keys) > 1 {
		b.prefetch(keys)
		b.waiting = slices.DeleteFunc(keys, func(first *Step) bool { return unit{b, first, nil}.answerFromMemory() })
	}
	b.callHelpers(len(b.waiting) - 1)
	b.work()
	b.helpers.Wait()
	b.taken.Store(0)
}

// prefetch lets the look-ups of neighbouring keys of one cache overlap.
func (b *Batch) prefetch(keys []*Step) {
	var reads bool
	for i, s := range keys {
		b.names, reads = append(b.names, s.key), reads || s.op.Access != keyop.Overwrites
		if i+1 == len(keys) || keys[i+1].space != s.space {
			s.space.memory.Prefetch(b.names, reads)
			clear(b.names)
			b.names, reads = b.names[:0], false
		}
	}
}

// answerFromMemory runs the steps if they only read, and this node has the key. It reports whether it did.
func (u unit) answerFromMemory() bool {
	if u.access() != keyop.Reads {
		return false
	}
	value, ok := u.first.space.memory.Hit(u.first.key)
	if !ok {
		return false
	}
	_, err := u.apply(keyop.Record{Exists: true, Stored: value}, 0)
	if u.first.record = (keyop.Record{}); err != nil {
		u.dropReplies()
	}
	return err == nil
}

// callHelpers lets up to count workers join in work.
func (b *Batch) callHelpers(count int) {
	if count <= 0 || b.Runner.isAlone() {
		return
	}
	for range count {
		if b.helpers.Add(1); !b.Runner.help(b) {
			b.helpers.Done()
			return
		}
	}
}
