package main

import (
	"context"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// upgradeStopped stops all nodes of the release, some time apart, and starts this version on their data folders.
// Every entry must be there, and all that was deleted, cleared or invalidated must stay so.
func upgradeStopped(newWorkload func(*lab) workload, apart time.Duration) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) {
		w := newWorkload(l)
		l.measure = w.results
		defer w.stop()
		callAndCheck := func(stage string) {
			w.start(ctx)
			awaitCalls(ctx, w)
			w.stop()
			l.checkStage(ctx, w, stage)
		}
		w.use(l.nodes)
		callAndCheck("before the stop")

		l.c.AwaitBackups(ctx, l.nodes)
		fleet.Must(l.f.StopAll(ctx, l.nodes, apart))
		l.f.Program = l.next.program
		nodes, err := l.f.StartAll(ctx, l.nodes)
		fleet.Must(err)
		l.nodes = nodes
		l.c.AwaitReady(ctx, l.nodes)

		w.use(l.nodes)
		l.checkStage(ctx, w, "after the start of "+l.next.name)
		callAndCheck("after further calls")
		l.notef("%d nodes of %s stopped %v apart, and %s started on their folders", len(l.nodes), l.released.name, apart, l.next.name)
	}
}
