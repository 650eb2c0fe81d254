package main

import (
	"context"
	"fmt"
	"math"
	"runtime"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// underLoad plays while clients call the nodes. Afterwards it reads every key on every node.
func underLoad(play func(context.Context, *lab)) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) {
		l.Start(ctx, l.rng, l.trial.rate)
		defer l.Stop()
		play(ctx, l)
		fleet.Pause(ctx, time.Second)
		l.Stop()
		l.notef("p99.9 %v", l.Quantile(0.999).Round(10*time.Microsecond))
		l.checkAll(ctx)
	}
}

// rollingRestart stops and starts every node in turn. Nothing may be lost, and no call may fail.
func rollingRestart(ctx context.Context, l *lab) {
	l.notef("SIGTERM and start of %d", len(l.nodes))
	for range len(l.nodes) {
		n := l.nodes[0]
		l.nodes = l.nodes[1:]
		l.leave(ctx, n)
		l.join(ctx, n.Name)
	}
}

// join starts a node. When it is ready, clients call it too.
func (l *lab) join(ctx context.Context, name string) {
	l.add(ctx, name)
	l.c.AwaitReady(ctx, l.nodes)
	l.Use(l.nodes)
}

// leave stops a node that is not in the list of nodes any more. Clients leave it first.
func (l *lab) leave(ctx context.Context, n *fleet.Node) {
	l.Use(l.nodes)
	fleet.Pause(ctx, 500*time.Millisecond)
	fleet.Must(l.f.Stop(ctx, n))
}

// scaleOutAndIn adds nodes up to most, and then removes all but one.
func scaleOutAndIn(most int) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) {
		l.notef("%d joins, %d leaves", most-1, most-1)
		for i := 2; i <= most; i++ {
			l.join(ctx, fmt.Sprint("n", i))
		}
		for len(l.nodes) > 1 {
			l.leave(ctx, l.pick(1)[0])
		}
	}
}

// busy keeps all processors busy. No node may lose a member.
func busy(duration time.Duration) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) {
		l.notef("all processors busy for %v", duration)
		hot, cancel := context.WithTimeout(ctx, duration)
		defer cancel()
		for range 2 * runtime.NumCPU() {
			go func() { // ends with hot
				for x := 1.0; hot.Err() == nil; {
					for range 1_000_000 {
						x = math.Sqrt(x + 1)
					}
				}
			}()
		}
		for hot.Err() == nil {
			for _, n := range l.nodes {
				s, err := l.c.Slots(ctx, n)
				fleet.Must(err)
				if s.Members != len(l.nodes) {
					fleet.Must(fmt.Errorf("%s sees %d members of %d", n.Name, s.Members, len(l.nodes)))
				}
			}
			fleet.Pause(ctx, 200*time.Millisecond)
		}
	}
}

// stopAll stops all nodes while clients write, and starts them again. They have data folders, so nothing may be lost.
func stopAll(ctx context.Context, l *lab) {
	l.notef("SIGTERM of all, 0 to 2 s apart")
	l.row.mayFail = true // calls to nodes that have ended
	for _, within := range []time.Duration{0, 20 * time.Millisecond, 2 * time.Second} {
		l.Start(ctx, l.rng, l.trial.rate)
		fleet.Pause(ctx, 500*time.Millisecond)
		hit := l.pick(len(l.nodes))
		err := l.f.StopAll(ctx, hit, within/time.Duration(len(hit)-1))
		l.Stop()
		fleet.Must(err)
		l.nodes, err = l.f.StartAll(ctx, hit)
		fleet.Must(err)
		l.c.AwaitReady(ctx, l.nodes)
		l.Use(l.nodes)
		l.checkAll(ctx)
	}
}
