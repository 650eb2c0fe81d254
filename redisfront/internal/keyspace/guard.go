package keyspace

import (
	"errors"
	"slices"

	"github.com/peercache/peercache/internal/redis/layout"
)

// ErrConflict says that the listeners of the cluster have different caches for a key.
var ErrConflict = errors.New("the nodes have different patterns for these keys: give all nodes the same, and see their log")

// Guard returns the keys that are disputed (see package layout), and whether that is recent enough to rely on.
// With again it asks the cluster first. It fails if it knows nothing.
type Guard func(again bool) (d layout.Disputes, recent bool, err error)

// refuseDisputed fails the steps on disputed keys. It reports whether the others are certain to be undisputed.
func (b *Batch) refuseDisputed(steps []Step) bool {
	d, recent, err := b.Runner.guard(false)
	if len(d) == 0 && err == nil {
		return recent
	}
	disputed := func(s Step) bool { return d.Has(s.space.DB, s.op.Key) }
	if err == nil && slices.ContainsFunc(steps, disputed) {
		d, recent, err = b.Runner.guard(true) // the dispute may have just ended
	}
	for i := range steps {
		if err != nil {
			steps[i].Err = err
		} else if disputed(steps[i]) {
			steps[i].Err = ErrConflict
		}
	}
	return recent
}
