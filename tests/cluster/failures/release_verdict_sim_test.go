//go:build long

package failures

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimHealthyDeployRaisesNoAlarm(t *testing.T) {
	harness.Simulate(t, 7, simnet.LAN(), healthyDeploy)
}

// The deploy is so slow that the first minute of two new replicas ends while an old one has extra backups.
func healthyDeploy(s *harness.Simulation) {
	r := oldCluster(s, 3)
	for _, n := range r.old {
		health.Watch(n.Node)
	}
	time.Sleep(time.Second) // a new monitor has no reports yet
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { r.wantNoAlarm(ctx) })
	for i, wait := range []time.Duration{5 * time.Second, roster.NewFor + 5*time.Second, 5 * time.Second} {
		for _, n := range r.add(1 + i/2) {
			health.Watch(n.Node)
		}
		if i > 0 && r.extraBackups() == 0 {
			s.Errorf("there is no extra backup in step %d", i)
		}
		time.Sleep(wait)
		r.wantGreen()
		s.Leave(r.old[i])
	}
	time.Sleep(roster.NewFor + 5*time.Second)
	r.wantNoExtras()
	r.wantGreen()
	s.NoneLost(releaseEntries)
}

// wantNoAlarm asks all nodes for the verdict until ctx ends.
func (r release) wantNoAlarm(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		for _, n := range r.All() {
			if v := health.Watch(n.Node).Verdict(context.Background()); v.Level == health.Amber || v.Level == health.Red {
				r.Errorf("%s says %+v", n.Name(), v)
				return
			}
		}
	}
}

func (r release) wantGreen() {
	for _, n := range r.All() {
		if v := health.Watch(n.Node).Verdict(context.Background()); v.Level != health.Green || len(v.Earlier) > 0 {
			r.Errorf("%s says %+v", n.Name(), v)
		}
	}
}
