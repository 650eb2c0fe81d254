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

// effect is the worst that an episode may do.
type effect int

const (
	nothing effect = iota // no gap, no error and no wait
	delays                // each message comes once and in its publisher's order, and each gap is a doubt
	loses
)

// episode is something that happens to the cluster.
type episode struct {
	name   string
	effect effect
	run    func(w *world)
}

var episodes = []episode{
	{"a member joins and another leaves", nothing, func(w *world) {
		w.act(w.join(nil), false)
		w.sleep(time.Millisecond, time.Second)
		a := w.pick(false)
		w.retire(a)
		w.Leave(a.SimNode)
	}},
	{"a member opens its bus late", nothing, func(w *world) {
		n := w.join(nil)
		w.sleep(time.Millisecond, 2*time.Second)
		a := w.act(n, false)
		w.sleep(time.Millisecond, time.Second)
		w.retire(a)
		w.Leave(n)
	}},
	{"a client comes and another is killed", nothing, func(w *world) {
		w.act(startClient(w.Simulation, fmt.Sprint("c", w.Hosts)), true)
		a := w.pick(true)
		w.retire(a)
		a.Proc.Kill()
		w.Cleanup(a.SimNode)
	}},
	{"a member without a bus hangs and is killed", nothing, func(w *world) { w.hangAndKill(w.join(nil)) }},
	{"an older member hangs and is killed", nothing, func(w *world) {
		w.hangAndKill(w.join(func(c *cluster.Config) { harness.Env(c).Speaks = wire.Version{Major: 5, Minor: 2} }))
	}},
	{"a member crashes", delays, func(w *world) {
		a := w.pick(false)
		w.retire(a)
		w.Crash(w.rand.IntN(2) == 0, a.SimNode)
		w.Agreed()
		w.act(w.join(nil), false)
	}},
	{"a node is paused briefly", delays, func(w *world) { w.pause(600*time.Millisecond, 1900*time.Millisecond) }},
	{"a node is paused for long", delays, func(w *world) { w.pause(2*time.Second, 12*time.Second) }},
	{"connections are reset", delays, func(w *world) {
		for range 3 {
			w.Net.ResetStreams(w.any().Host.Name(), w.any().Host.Name())
			w.sleep(time.Millisecond, 300*time.Millisecond)
		}
	}},
	{"a firewall forgets connections", delays, func(w *world) {
		w.Net.ForgetStreams(w.any().Host.Name(), w.pick(false).Host.Name())
		time.Sleep(3 * time.Second)
	}},
	{"a node is cut off", delays, func(w *world) {
		defer cutOff(w.Simulation, w.any().SimNode)()
		w.sleep(time.Second, 15*time.Second)
	}},
	{"a member joins while a client is paused", delays, func(w *world) {
		a := w.pick(true)
		a.Freeze()
		defer a.Thaw()
		w.act(w.join(nil), false)
		w.sleep(time.Second, 4*time.Second)
	}},
	{"a member ends while a client is paused", loses, func(w *world) {
		w.act(w.join(nil), false)
		time.Sleep(time.Second)
		client, member := w.pick(true), w.pick(false)
		client.Freeze()
		pause := harness.Between(w.rand, 1100*time.Millisecond, 5*time.Second)
		time.Sleep(pause)
		w.retire(member)
		if w.rand.IntN(2) == 0 {
			w.Leave(member.SimNode)
		} else {
			w.Crash(false, member.SimNode)
		}
		client.Thaw()
		time.Sleep(2 * time.Second)
		if pause < 3*time.Second { // this member's link alone may have fallen silent, and then it gets the time of a hang
			time.Sleep(25 * time.Second)
		}
	}},
	{"a member crashes while a client is refused", loses, func(w *world) {
		w.act(w.join(nil), false)
		time.Sleep(time.Second)
		client, member := w.pick(true), w.pick(false)
		heal := partition(w.Simulation, client.SimNode, sim.Refuse)
		w.sleep(1100*time.Millisecond, 5*time.Second)
		w.retire(member)
		w.Crash(false, member.SimNode)
		heal()
		time.Sleep(2 * time.Second)
	}},
	{"a member comes and leaves while a client is paused", loses, func(w *world) {
		client := w.pick(true)
		client.Freeze()
		w.sleep(time.Millisecond, 3*time.Second)
		visitor := w.act(w.join(nil), false)
		w.sleep(1100*time.Millisecond, 2*time.Second)
		w.retire(visitor)
		w.Leave(visitor.SimNode)
		client.Thaw()
		time.Sleep(2 * time.Second)
	}},
	{"a node is cut off for too long", loses, func(w *world) {
		defer cutOff(w.Simulation, w.any().SimNode)()
		w.sleep(31*time.Second, 35*time.Second)
	}},
	{"an older member comes, is paused and leaves", loses, func(w *world) {
		a := w.act(w.join(posingAsV030), false)
		time.Sleep(time.Second)
		a.Freeze()
		w.sleep(600*time.Millisecond, 5*time.Second)
		a.Thaw()
		w.linked()
		w.retire(a)
		w.Leave(a.SimNode)
	}},
}

func (w *world) play(e episode) {
	w.sleep(300*time.Millisecond, time.Second)
	from := time.Since(w.Start)
	e.run(w)
	w.Agreed()
	if e.effect > nothing {
		w.linked()
		w.locked(func() { w.faults = append(w.faults, fault{e.name, e.effect, from, time.Since(w.Start)}) })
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
