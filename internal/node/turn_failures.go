package node

import (
	"sync"

	"github.com/peercache/peercache/internal/protocol"
)

// A load without a value leaves nothing at the owner, and only one request of each node waits there. The
// node's other readers would start the load again. So the owner tells each reader which turn it waits for,
// and the node remembers how its last turns have failed. The owner names only a turn that has begun after
// the key's last write, so no reader gets an outdated miss.

// turnID names a turn in the cluster. Its number is 0 if the owner has not named it.
type turnID struct {
	owner  protocol.Member
	hash   uint64
	number uint64
}

// failedTurns has the errors of recent turns, as the readers that have waited get them.
type failedTurns struct {
	mu   sync.Mutex // guards errs
	errs recent[turnID, error]
}

// add notes an error, unless the turn has one.
func (f *failedTurns) add(id turnID, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if id.number != 0 && f.errs.get(id) == nil {
		f.errs.put(id, err)
	}
}

// errorOf returns nil unless the turn is known to have failed.
func (f *failedTurns) errorOf(id turnID) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.errs.get(id)
}

const recentKeys = 4096

// recent is a map that keeps the last recentKeys keys, and at most twice as many. The zero value is empty.
type recent[K comparable, V any] struct{ current, previous map[K]V }

func (r *recent[K, V]) get(key K) V {
	if v, ok := r.current[key]; ok {
		return v
	}
	return r.previous[key]
}

func (r *recent[K, V]) put(key K, v V) {
	if r.current == nil || len(r.current) == recentKeys {
		r.current, r.previous = make(map[K]V), r.current
	}
	r.current[key] = v
}
