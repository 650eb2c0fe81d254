package pubsub_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// episode is something that happens to the cluster. Unless it is a fault, it must cause no gap, no error and no wait.
type episode struct {
	name  string
	fault bool
	run   func(w *world)
}

var episodes = []episode{
	{"a member joins and another leaves", false, func(w *world) {
		w.act(w.join(nil), false)
		w.sleep(time.Millisecond, time.Second)
		a := w.pick(false)
		w.retire(a)
		w.Leave(a.SimNode)
	}},
	{"a member opens its bus late", false, func(w *world) {
		n := w.join(nil)
		w.sleep(time.Millisecond, 2*time.Second)
		a := w.act(n, false)
		w.sleep(time.Millisecond, time.Second)
		w.retire(a)
		w.Leave(n)
	}},
	{"a client comes and another is killed", false, func(w *world) {
		w.act(startClient(w.Simulation, fmt.Sprint("c", w.Hosts)), true)
		a := w.pick(true)
		w.retire(a)
		a.Proc.Kill()
		w.Cleanup(a.SimNode)
	}},
	{"a member without a bus hangs and is killed", false, func(w *world) { w.hangAndKill(w.join(nil)) }},
	{"an older member hangs and is killed", false, func(w *world) {
		w.hangAndKill(w.join(func(c *cluster.Config) { harness.Env(c).Speaks = wire.Version{Major: 5, Minor: 2} }))
	}},
	{"a member crashes", true, func(w *world) {
		a := w.pick(false)
		w.retire(a)
		w.Crash(w.rand.IntN(2) == 0, a.SimNode)
		w.Agreed()
		w.act(w.join(nil), false)
	}},
	{"a node is paused briefly", true, func(w *world) { w.pause(600*time.Millisecond, 1900*time.Millisecond) }},
	{"a node is paused for long", true, func(w *world) { w.pause(2*time.Second, 12*time.Second) }},
	{"connections are reset", true, func(w *world) {
		for range 3 {
			w.Net.ResetStreams(w.any().Host.Name(), w.any().Host.Name())
			w.sleep(time.Millisecond, 300*time.Millisecond)
		}
	}},
	{"a firewall forgets connections", true, func(w *world) {
		w.Net.ForgetStreams(w.any().Host.Name(), w.pick(false).Host.Name())
		time.Sleep(3 * time.Second)
	}},
	{"a node is cut off", true, func(w *world) {
		name := w.any().Host.Name()
		others := slices.DeleteFunc(w.Net.Hosts(), func(h string) bool { return h == name })
		w.Net.Split([]string{name}, others, sim.BlackHole)
		w.sleep(time.Second, 15*time.Second)
		w.Net.Heal()
	}},
}

func (w *world) play(e episode) {
	w.sleep(300*time.Millisecond, time.Second)
	from := time.Since(w.Start)
	e.run(w)
	w.Agreed()
	if e.fault {
		w.linked()
		w.locked(func() { w.faults = append(w.faults, fault{e.name, from, time.Since(w.Start)}) })
	}
}

// linked waits until all links are back and have been calm for longer than a relay takes to be replaced.
func (w *world) linked() {
	for calm, end := 0, time.Now().Add(time.Minute); calm < 60; calm++ {
		time.Sleep(100 * time.Millisecond)
		for _, a := range w.living() {
			if len(a.Ring()) != len(w.All()) || bus(a.SimNode).Stats().Unreachable > 0 {
				calm = 0
			}
		}
		if time.Now().After(end) {
			w.T.Fatal("the links do not come back")
		}
	}
}

func (w *world) sleep(least, most time.Duration) { time.Sleep(harness.Between(w.rand, least, most)) }

func (w *world) join(change func(*cluster.Config)) *harness.SimNode {
	return w.JoinWith(w.Host(), fmt.Sprint("n", w.Hosts), change)
}

func (w *world) any() *actor { return w.pick(w.rand.IntN(3) == 0) }

func (w *world) pick(client bool) *actor {
	all := slices.DeleteFunc(w.living(), func(a *actor) bool { return a.client != client })
	return all[w.rand.IntN(len(all))]
}

func (w *world) pause(least, most time.Duration) {
	a := w.any()
	a.Freeze()
	w.sleep(least, most)
	a.Thaw()
}

func (w *world) hangAndKill(n *harness.SimNode) {
	time.Sleep(time.Second)
	n.Freeze()
	w.sleep(time.Second, 4*time.Second)
	w.Drop(n)
	n.Proc.Kill()
	n.Stall.Resume()
	w.Cleanup(n)
}
