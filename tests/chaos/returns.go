package main

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/tests/tools/fleet"
)

// returnTrials are those in which a node comes back, from a pause or with its data folder. Its return must neither erase
// an entry nor bring a deleted one back.
func returnTrials() []trial {
	const keys = 3000
	return []trial{
		{name: "return after 2 crashes in turn", backups: 1, nodes: 5, keys: keys, play: duringPause(crashInTurn)},
		{name: "return after one crashes twice", backups: 1, nodes: 5, keys: keys, play: duringPause(crashTwice)},
		{name: "return after 2 new ones crash", backups: 1, nodes: 3, keys: keys, play: newOnesCrashInPause},
		{name: "return after an empty start", args: []string{"-data-wait", "1s"}, backups: 1, nodes: 2, keys: keys, saves: true, play: returnAfterEmptyStart},
	}
}

// duringPause plays while the others serve without a paused node. Keys are deleted before the pause, and during it.
func duringPause(play func(context.Context, *lab)) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) {
		l.DeleteFirst(ctx, l.rng, l.trial.keys/20)
		l.c.AwaitBackups(ctx, l.nodes)
		paused := l.pick(1)[0]
		fleet.Must(paused.SetPaused(true))
		l.c.AwaitBackups(ctx, l.nodes)
		l.Use(l.nodes)
		l.row.mayFail = true // until the leases of the paused node have ended
		l.DeleteFirst(ctx, l.rng, l.trial.keys/10)
		play(ctx, l)
		l.notef("%d entries before the return", l.Check(ctx, l.nodes[0]))
		l.nodes = append(l.nodes, paused)
		fleet.Must(paused.SetPaused(false))
		l.checkSettled(ctx)
	}
}

func crashInTurn(ctx context.Context, l *lab) {
	for range 2 {
		l.f.Kill(l.pick(1)[0])
		l.c.AwaitBackups(ctx, l.nodes)
	}
}

func crashTwice(ctx context.Context, l *lab) {
	broken := l.pick(1)[0]
	healthy := len(l.nodes)
	l.f.Kill(broken)
	l.c.AwaitBackups(ctx, l.nodes)
	l.add(ctx, broken.Name)
	l.c.AwaitBackups(ctx, l.nodes)
	l.f.Kill(l.nodes[healthy])
	l.nodes = l.nodes[:healthy]
	l.c.AwaitBackups(ctx, l.nodes)
}

// newOnesCrashInPause kills two new nodes before anybody can have dropped the paused old one.
func newOnesCrashInPause(ctx context.Context, l *lab) {
	const crashAfter, pause = 300 * time.Millisecond, 4 * time.Second
	fleet.Pause(ctx, roster.NewFor+time.Second)
	old := slices.Clone(l.nodes)
	l.join(ctx, "new1")
	l.join(ctx, "new2")
	l.c.AwaitBackups(ctx, l.nodes)
	l.DeleteFirst(ctx, l.rng, l.trial.keys/10)

	paused := old[l.rng.IntN(len(old))]
	fleet.Must(paused.SetPaused(true))
	fleet.Pause(ctx, crashAfter)
	for _, n := range l.nodes[len(old):] {
		fleet.Must(n.Process.Signal(os.Kill))
	}
	l.nodes = old
	fleet.Pause(ctx, pause-crashAfter)
	fleet.Must(paused.SetPaused(false))
	l.checkSettled(ctx)
}

// returnAfterEmptyStart lets a node hand all its entries over, and later serve alone without them. The other
// then merges its file.
func returnAfterEmptyStart(ctx context.Context, l *lab) {
	for _, n := range l.nodes {
		fleet.Must(l.f.Stop(ctx, n))
	}
	l.nodes = nil
	l.join(ctx, "n1")
	l.DeleteFirst(ctx, l.rng, l.trial.keys/10)
	l.join(ctx, "n2")
	l.checkSettled(ctx)
}

// checkSettled reads every key on every node, once all copies are merged.
func (l *lab) checkSettled(ctx context.Context) {
	l.c.AwaitBackups(ctx, l.nodes)
	l.c.AwaitReady(ctx, l.nodes)
	l.checkAll(ctx)
}
