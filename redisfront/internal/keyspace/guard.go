package keyspace

import (
	"errors"
	"slices"

	"github.com/peercache/peercache/internal/redis/layout"
)

// ErrConflict means that the cluster's Redis listeners route a key to different caches.
var ErrConflict = errors.New("the nodes have different patterns for these keys: give all nodes the same, and see their log")

// Guard returns the keys on whose cache the cluster's listeners disagree, and whether that result is recent enough to
// rely on. If again is true, it first asks the cluster. It fails if the listeners' patterns are not known yet.
type Guard func(again bool) (d layout.Disputes, recent bool, err error)

// refuseDisputed fails the steps on whose key's cache the listeners disagree. It reports whether its knowledge of their
// patterns was recent enough to be sure that the remaining steps are safe.
func (b *Batch) refuseDisputed(steps []Step) bool {
	d, recent, err := b.Runner.guard(false)
	if len(d) == 0 && err == nil {
		return recent
	}
	disputed := func(s Step) bool { return d.Has(s.space.DB, s.op.Key) }
	if err == nil && slices.ContainsFunc(steps, disputed) {
		d, recent, err = b.Runner.guard(true) // ask the cluster again, because the disagreement may have just ended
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
