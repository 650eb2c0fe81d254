package main

import (
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/tests/chaos/call"
	"github.com/peercache/peercache/tests/tools/fleet"
)

// kindOfValue is a workload for some of what a cluster stores.
type kindOfValue struct {
	needs       feature
	newWorkload func(*lab) workload
}

// kindsOfValues has a row for each encoding. A release that adds one adds a row, here and in tests/stored.
var kindsOfValues = []kindOfValue{
	{anyRelease, newLedgers},
	{redisListener, redisClientsOf("string", "counter", "hash", "set")},
	{sortedSets, redisClientsOf("sorted set")},
	{fiberSessions, loginsAt(call.Fiber)},
	{allFields, newAllFieldsLedgers},
}

// everyKind is the workload with all kinds of values. Each check adds those that the cluster's release has brought.
type everyKind struct {
	lab     *lab
	nodes   []*fleet.Node
	running []workload
	later   []kindOfValue
}

func newEveryKind(l *lab) workload {
	w := &everyKind{lab: l, later: slices.Clone(kindsOfValues)}
	w.addNewKinds()
	return w
}

func (w *everyKind) addNewKinds() {
	var later []kindOfValue
	for _, kind := range w.later {
		if !w.lab.released.has(kind.needs) {
			later = append(later, kind)
			continue
		}
		added := kind.newWorkload(w.lab)
		added.use(w.nodes)
		w.running = append(w.running, added)
	}
	w.later = later
}

func (w *everyKind) use(nodes []*fleet.Node) {
	w.nodes = slices.Clone(nodes)
	for _, part := range w.running {
		part.use(nodes)
	}
}

func (w *everyKind) start(ctx context.Context) {
	for _, part := range w.running {
		part.start(ctx)
	}
}

func (w *everyKind) stop() {
	for _, part := range w.running {
		part.stop()
	}
}

func (w *everyKind) check(ctx context.Context) {
	w.addNewKinds()
	for _, part := range w.running {
		part.check(ctx)
	}
}

func (w *everyKind) results() (sum fleet.Results, longest time.Duration) {
	for _, part := range w.running {
		seen, took := part.results()
		sum.Calls += seen.Calls
		sum.Failed += seen.Failed
		sum.Lost += seen.Lost
		sum.Wrong += seen.Wrong
		sum.Notes = append(sum.Notes, seen.Notes...)
		longest = max(longest, took)
	}
	return sum, longest
}
