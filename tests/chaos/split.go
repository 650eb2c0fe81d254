package main

import (
	"context"
	"maps"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// splitAt cuts the network between the first nodes and the rest. Afterwards all nodes must
// agree. A key that only one side called must be as that side left it, also if it was
// deleted. See split.go in package fleet.
func splitAt(at int, duration []time.Duration) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) {
		defer l.Stop()
		l.row.mayFail = true // until the nodes notice the cut, and on a minority until it ends
		l.notef("cut for %v", duration)
		for _, d := range duration {
			l.c.AwaitBackups(ctx, l.nodes)
			fleet.Must(l.network.cut(ctx, l.nodes[:at], l.nodes[at:]))
			l.Use(l.nodes[:at], l.nodes[at:])
			l.Start(ctx, l.rng, l.trial.rate)
			fleet.Pause(ctx, d)
			l.Stop()
			fleet.Pause(ctx, fleet.LateEffect) // after that, no failed call is on its way
			fleet.Must(l.network.heal(ctx, l.nodes))
			l.notef("one cluster %v after a cut of %v", l.c.AwaitServed(ctx, l.nodes), d)
			// A minority that was still patient has dropped nobody, so it counts all members before it has heard them.
			// Its failed writes may have waited for their backups until now.
			l.c.AwaitReady(ctx, l.nodes)
			l.c.AwaitBackups(ctx, l.nodes)
			l.Use(l.nodes)
			l.awaitAgreement(ctx)
			l.checkAll(ctx)
			l.Fill(ctx, l.rng)
		}
	}
}

// awaitAgreement waits until all nodes have the same value for every key that both sides
// have changed. Near copies from the time of the cut may differ until their leases end. To
// read 100,000 keys from six nodes takes 15 s on two processors, so the limit is far above that.
func (l *lab) awaitAgreement(ctx context.Context) {
	var first map[int]int
	took := fleet.Await(ctx, 2*time.Minute, "the nodes do not agree on every key", func() (bool, error) {
		first = nil
		for _, n := range l.nodes {
			values, err := l.Contested(ctx, n)
			if err != nil || first != nil && !maps.Equal(first, values) {
				return false, err
			}
			first = values
		}
		return true, nil
	})
	l.notef("all nodes agree on every key after another %v", took)
	l.Adopt(first)
}
