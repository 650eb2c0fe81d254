package keyspace

import (
	"slices"

	"github.com/peercache/peercache/redisfront/internal/keyop"
)

// runTogether runs up to Width keys, each given by its first step. It answers what this node has in
// its memory, makes plain writes in one call, and gives each other key to a worker.
func (b *Batch) runTogether(keys []*Step) {
	if len(keys) > 1 {
		keys = slices.DeleteFunc(keys, func(first *Step) bool {
			return unit{b, first, nil}.answerFromMemory() || b.addSet(first) || b.addEdit(first)
		})
	}
	b.share(keys, len(b.sets.steps) > 0)
	failed := b.runSets()
	if b.complete(); len(failed) > 0 {
		b.share(failed, false) // each may need a further call
		b.complete()
	}
}

// share lets workers begin with keys. It leaves one key to the batch's own goroutine, unless that is busy.
func (b *Batch) share(keys []*Step, busy bool) {
	if b.waiting = keys; !busy && len(keys) > 0 {
		keys = keys[1:]
	}
	for range keys {
		if !b.Runner.help(b) {
			return
		}
	}
}

// complete runs the shared keys that no worker has taken, and waits for the others.
func (b *Batch) complete() {
	b.work()
	b.helpers.Wait()
	b.taken.Store(0)
}

// answerFromMemory runs the steps if they only read, and this node has the key. It reports whether it did.
func (u unit) answerFromMemory() bool {
	if u.access() != keyop.Reads {
		return false
	}
	value, ok := u.first.space.Core().Hit(u.first.key)
	if !ok {
		return false
	}
	_, err := u.apply(keyop.Record{Exists: true, Stored: value}, 0)
	if u.first.record = (keyop.Record{}); err != nil {
		u.dropReplies()
	}
	return err == nil
}
