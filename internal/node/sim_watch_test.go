package node_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
)

// watcher is a Watch that runs from the start of its node to the end, through all faults.
type watcher struct {
	key  string
	last atomic.Int64 // the number of the last version that it has yielded; -1: none yet
}

// startWatchers watches keys that are written during the faults, and some that are seldom written.
func (s *faultSim) startWatchers(a *nodeRun) {
	if s.ExpectsErrors { // the seeds that find mistakes are older than these clients
		return
	}
	keys := []string{"cold0", "cold1"}
	for i := range min(len(s.plan.faults), 8) {
		keys = append(keys, fmt.Sprint("fault0/", i))
	}
	for _, key := range keys {
		w := &watcher{key: key}
		w.last.Store(-1)
		a.watchers = append(a.watchers, w)
		s.ending.Go(func() { // ends with the node
			for item := range a.C.Watch(context.Background(), key) {
				w.last.Store(item.Version.Number())
			}
		})
	}
}

// checkWatchers checks that each Watch has come to the key's last state. The time is too short for the
// renewal of a parked wait, which would hide a change that was missed.
func (s *faultSim) checkWatchers(living []*nodeRun) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, a := range living {
		for _, w := range a.watchers {
			var now cluster.Item[[]byte]
			if !s.await(3*time.Second, func() bool {
				for now = range a.C.Watch(ctx, w.key) {
					break
				}
				return now.Version.Number() == w.last.Load()
			}) {
				s.broken("P1", "a Watch of %s at %s has stopped at version %d, and the key has %d", w.key, a.Name(), w.last.Load(), now.Version.Number())
			}
		}
	}
}
