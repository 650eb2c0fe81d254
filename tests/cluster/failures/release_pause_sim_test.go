package failures

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/timing"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// crashInPause is a story: an old replica is paused, and two new ones crash before anybody has dropped it.
type crashInPause struct {
	old    int
	pause  time.Duration
	silent bool // the addresses of the new replicas vanish
	full   bool
}

func TestSimReleaseCrashesEarlyInAPause(t *testing.T) {
	slow.Test(t)
	harness.Simulate(t, 1, sim.LAN(), crashInPause{old: 3, pause: 4 * time.Second}.run)
}

func TestSimReleaseVanishesEarlyInAPause(t *testing.T) {
	slow.Test(t)
	harness.Simulate(t, 1, sim.LAN(), crashInPause{old: 5, pause: 4 * time.Second, silent: true}.run)
}

func TestSimReleaseCrashesEarlyInOtherPauses(t *testing.T) {
	slow.Test(t)
	for _, story := range []crashInPause{
		{old: 3, pause: 4 * time.Second, full: true},
		{old: 2, pause: 4 * time.Second},
		{old: 3, pause: 2 * timing.DefaultPatience},
	} {
		t.Run(fmt.Sprintf("%+v", story), func(t *testing.T) { harness.Simulate(t, 1, sim.LAN(), story.run) })
	}
}

func (c crashInPause) run(s *harness.Simulation) {
	s.Full = c.full
	r := oldCluster(s, c.old)
	broken := r.add(2)
	s.BackedUp(1)
	over := time.After(c.pause)
	r.old[0].Freeze()
	time.Sleep(300 * time.Millisecond)
	s.Crash(c.silent, broken...)
	r.deleteLast()
	<-over
	r.old[0].Thaw()
	s.Agreed()
	s.NoneLost(releaseEntries - deletedEntries)
	r.wantLastDeleted()
}

// The new replicas have confirmed deletions without the paused one, and nobody else has some of these.
func TestSimReleaseCrashesLateInAPause(t *testing.T) {
	slow.Test(t)
	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
		r := release{s, s.Cluster(3)} // none is old enough for extra backups
		s.Fill(releaseEntries)
		broken := r.add(2)
		s.BackedUp(1)
		r.old[0].Freeze()
		r.deleteLast()
		s.Crash(false, broken...)
		s.Apart(r.old[1:])
		r.old[0].Thaw()
		s.Agreed()
		r.wantLastDeleted()
	})
}

const deletedEntries = 200

// deleteLast deletes the last entries of Fill on the second replica.
func (r release) deleteLast() {
	r.Apart(r.All()[1:])
	time.Sleep(timing.Default / 2) // the paused replica's leases run out
	for i := releaseEntries - deletedEntries; i < releaseEntries; i++ {
		if err := r.old[1].Keep.Delete(context.Background(), harness.Kept(i)); err != nil {
			r.Errorf("%v", err)
		}
	}
}

func (r release) wantLastDeleted() {
	for i := releaseEntries - deletedEntries; i < releaseEntries; i++ {
		if _, err := r.old[0].Keep.Get(context.Background(), harness.Kept(i)); !errors.Is(err, cluster.ErrNotFound) {
			r.Errorf("the deleted entry %d: %v", i, err)
			return
		}
	}
}
