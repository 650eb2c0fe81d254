package pubsub

import (
	"testing"

	"github.com/peercache/peercache/internal/base/tasks"
)

// Each Subscribe is acknowledged, so a look at all waiting callers for each acknowledgement would take quadratic time.
func TestProgressStopsAtTheFirstCallerThatWaits(t *testing.T) {
	b := &Bus{started: make(chan struct{}), peers: map[uint64]*peer{1: {state: present, link: &link{heard: true, applied: 1}}}}
	var all []*barrier
	for version := range uint64(3) {
		all = append(all, &barrier{version: version + 1, done: make(chan struct{})})
	}
	close(all[1].done)                                   // its caller has given up
	b.barriers = []*barrier{all[0], all[1], all[2], nil} // a look at the last one panics
	b.progress()
	if !tasks.IsClosed(all[0].done) || tasks.IsClosed(all[2].done) || len(b.barriers) != 2 {
		t.Errorf("%d barriers are left", len(b.barriers))
	}
}
