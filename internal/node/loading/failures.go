package loading

import (
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/peercache/peercache/internal/node/calls"
)

// A load without a value leaves nothing at the owner, and only one request of each node waits there. The
// node's other readers would start the load again. So the owner tells each reader which turn it waits for,
// and the node remembers how its last turns have failed. The owner names only a turn that has begun after
// the key's last write, so no reader gets an outdated miss.

// failedTurns has the errors of recent turns, as the readers that have waited get them.
type failedTurns struct {
	errs *lru.Cache[calls.TurnID, error]
}

// add notes an error, unless the turn has one.
func (f *failedTurns) add(id calls.TurnID, err error) {
	if id.Number != 0 && err != nil {
		f.errs.ContainsOrAdd(id, err)
	}
}

// errorOf returns nil unless the turn is known to have failed.
func (f *failedTurns) errorOf(id calls.TurnID) error {
	err, _ := f.errs.Peek(id)
	return err
}

const recentKeys = 8192

// newRecent returns a map that keeps the last recentKeys keys.
func newRecent[K comparable, V any]() *lru.Cache[K, V] {
	recent, _ := lru.New[K, V](recentKeys) // fails only for a size below 1
	return recent
}
