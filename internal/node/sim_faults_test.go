package node_test

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// sleep waits until the time is over or the faults have to end. It returns false for the latter.
func (s *faultSim) sleep(d time.Duration) bool {
	left := s.plan.lasts - s.log.Now()
	time.Sleep(max(min(d, left), 0))
	return d < left
}

// random returns a source of random numbers for a fault.
func (s *faultSim) random(k *fault) *rand.Rand {
	return rand.New(rand.NewPCG(s.Seed, uint64(k.at)))
}

// inject waits for a fault's time, makes it happen, and ends it.
func (s *faultSim) inject(k *fault) {
	s.sleep(s.faultsFrom + k.at - s.log.Now())
	s.say("%v", k)
	switch k.kind {
	case faultCrash, faultLeave:
		s.restart(k)
	case faultJoin:
		for i, num := range k.nodes {
			time.Sleep(time.Duration(i) * 7 * time.Millisecond)
			s.launch(s.addReplica(num, s.random(k)))
		}
	case faultFreeze:
		s.freeze(k)
	case faultSplit, faultFlap:
		s.cutOff(k)
	case faultLink:
		a, b := s.replica(k.nodes[0]).host.Name(), s.replica(k.nodes[1]).host.Name()
		_, undo := s.changeLinks(func(from, to string, l *sim.Link) {
			if from == a && to == b || from == b && to == a {
				l.Cut = max(l.Cut, k.cut)
			}
		})
		defer undo()
		s.sleep(k.lasts)
	case faultReset:
		s.resetStreams(k)
	case faultLoss:
		_, undo := s.changeLinks(func(_, _ string, l *sim.Link) { l.Loss = 1 - (1-l.Loss)*(1-k.loss) })
		defer undo()
		s.sleep(k.lasts)
	case faultSlow:
		_, undo := s.changeLinks(slower(s.replica(k.nodes[0]).host.Name(), k.link))
		defer undo()
		s.sleep(k.lasts)
	case faultClock:
		until := s.log.Now() + k.lasts
		for by := k.ahead; s.log.Now() < until && s.sleep(k.every); by = -by {
			s.replica(k.nodes[0]).host.JumpClock(by)
		}
	}
	if k.kind != faultJoin {
		defer s.say("over: %v", k)
	}
}

// restart kills a node or lets it leave, and starts it again.
func (s *faultSim) restart(k *fault) {
	p := s.replica(k.nodes[0])
	a := p.run
	if !s.isUp(a) {
		return
	}
	if k.kind == faultLeave {
		s.leaveRun(a)
		s.callAfterLeave(a, s.random(k))
	} else {
		s.killRun(a, k.power)
	}
	if k.never {
		return
	}
	s.sleep(k.lasts)
	if s.currentRun(p) != a {
		return // it was killed while it left, and has been started again
	}
	addr := ""
	if k.moved {
		s.stateMu.Lock()
		addr = s.newAddr()
		s.stateMu.Unlock()
	}
	if k.power && k.kind == faultCrash || k.moved {
		p.host.Restart(addr)
	}
	s.launch(p)
}

// slower makes all links of a host slower.
func slower(host string, by sim.Link) func(from, to string, l *sim.Link) {
	return func(from, to string, l *sim.Link) {
		if from == host || to == host {
			l.Latency += by.Latency
			l.Jitter += by.Jitter
			if by.Bandwidth > 0 {
				l.Bandwidth = by.Bandwidth
			}
		}
	}
}

// countsAsCrash is how long a process has to be stopped before P2 takes it for crashed.
const countsAsCrash = 2 * time.Second

// freeze stops a node's process for a while. Other nodes change some of its keys meanwhile.
func (s *faultSim) freeze(k *fault) {
	a := s.replica(k.nodes[0]).run
	if !s.isUp(a) {
		return
	}
	keys := s.setBeforeFreeze(a)
	if k.lasts >= countsAsCrash {
		s.kept.killed(s.log.Now(), len(s.living()), s.plan.sureBackups(), s.splits.open())
	}
	s.stateMu.Lock()
	a.frozen = true
	a.freezes = append(a.freezes, harness.Span{From: s.log.Now(), To: harness.ForEver})
	s.stateMu.Unlock()
	a.Freeze()
	s.sleep(k.lasts)
	r := s.random(k)
	slow := harness.OneIn(r, 2)
	s.setWhileFrozen(keys, r)
	if slow { // it hears late what it has missed
		late := harness.Between(r, 50*time.Millisecond, 500*time.Millisecond)
		s.say("%s goes on, and all its links have %v more latency", a.Name(), late)
		_, undo := s.changeLinks(slower(a.Host.Name(), sim.Link{Latency: late}))
		defer undo()
	}
	a.Proc.Thaw()
	s.stateMu.Lock()
	a.frozen = false // an application may go on sooner than its node
	s.stateMu.Unlock()
	s.ending.Go(func() { s.getAfterThaw(a, keys) }) // ends soon
	time.Sleep(time.Duration(r.IntN(30)) * time.Millisecond)
	s.stateMu.Lock()
	a.freezes[len(a.freezes)-1].To = s.log.Now()
	s.stateMu.Unlock()
	a.Stall.Resume()
	if s.cutOffFromLost(a) {
		s.splitSince(s.log.Now(), false)
	}
	time.Sleep(time.Second) // now the node has noticed a long stop
	s.ending.Go(func() { s.catchUp(a) })
	stops, _ := node.Of(a).Inside().Authority.Stops()
	harness.FaultTotals.Add("freezes", 1)
	harness.FaultTotals.Add("freezes that the node noticed", int(min(stops, 1)))
}

// catchUp waits until a node that goes on knows what it has missed. If the members that have served
// its slots seem to be gone, it has dropped all its entries by then.
func (s *faultSim) catchUp(a *nodeRun) {
	s.await(agreeWithin, func() bool {
		_, stopped := node.Of(a).Inside().Authority.Stops()
		return !stopped || node.Of(a).Gate.IsShut()
	})
	s.kept.wentOn(a)
}

// wasFrozen reports whether a node was frozen in a part of a span. It is called with stateMu held.
func (a *nodeRun) wasFrozen(in harness.Span) bool {
	return slices.ContainsFunc(a.freezes, func(f harness.Span) bool { return f.From <= in.To && in.From <= f.To })
}

// cutOff cuts some nodes off from the others, once or again and again.
func (s *faultSim) cutOff(k *fault) {
	side := make(map[string]bool)
	for _, i := range k.nodes {
		side[s.replica(i).host.Name()] = true
	}
	x, undo := s.changeLinks(func(from, to string, l *sim.Link) {
		out, in := side[from] && !side[to], side[to] && !side[from]
		if out && k.oneWay != cutReceived || in && k.oneWay != cutSent {
			l.Cut = max(l.Cut, k.cut)
		}
	})
	defer undo()
	if k.kind == faultSplit {
		s.sleep(k.lasts)
		return
	}
	until := s.log.Now() + k.lasts
	for s.log.Now() < until && s.sleep(k.every) {
		s.stateMu.Lock()
		x.off = !x.off
		s.setLinks()
		s.stateMu.Unlock()
	}
}

// resetStreams resets all connections between two hosts, again and again.
func (s *faultSim) resetStreams(k *fault) {
	a, b := s.replica(k.nodes[0]).host.Name(), s.replica(k.nodes[1]).host.Name()
	until := s.log.Now() + k.lasts
	for s.log.Now() < until && s.sleep(k.every) {
		s.Net.ResetStreams(a, b)
	}
}
