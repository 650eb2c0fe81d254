package node_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// replica is a host and the name of the node on it. The node can be restarted.
type replica struct {
	name   string
	host   *sim.Host
	client bool
	run    *nodeRun // the last one; nil: it was not started yet
}

// nodeRun is a node from its start to its end.
type nodeRun struct {
	*harness.SimNode
	loading  *cluster.Cache[[]byte] // it has a loader
	fresh    *cluster.Cache[[]byte] // its values are refreshed
	deleting *cluster.Cache[[]byte] // it keeps deletions
	patient  *cluster.Cache[[]byte] // it has a WriteTimeout
	counts   *cluster.Cache[int64]

	// faultSim.stateMu guards what follows.
	killed  time.Duration // ForEver: it was not
	left    bool          // Leave has returned
	leftAt  time.Duration
	frozen  bool
	freezes []harness.Span
}

// living lists the nodes whose process runs and that have not left.
func (s *faultSim) living() []*nodeRun {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.runs), func(a *nodeRun) bool { return !a.up() })
}

// up is called with stateMu held.
func (a *nodeRun) up() bool {
	return a.killed == harness.ForEver && !a.left && !node.Of(a).Gate.IsShut()
}

func (s *faultSim) isUp(a *nodeRun) bool {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	return a.up()
}

func (a *nodeRun) isActive() bool {
	select {
	case <-harness.Joined(a.Node):
		return true
	default:
		return false
	}
}

func (s *faultSim) allActive() bool {
	return !slices.ContainsFunc(s.living(), func(a *nodeRun) bool { return !a.isActive() })
}

func (s *faultSim) replica(i int) *replica {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	return s.replicas[i]
}

// currentRun returns the last run of a replica.
func (s *faultSim) currentRun(p *replica) *nodeRun {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	return p.run
}

// addReplica adds the replica i, and those before it that do not exist yet.
func (s *faultSim) addReplica(i int, r *rand.Rand) *replica {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	for len(s.replicas) <= i {
		name := nodeName(len(s.replicas))
		p := &replica{name: name, host: s.Net.Host("host of "+name, s.newAddr())}
		if s.plan.skewed && !harness.OneIn(r, 3) {
			p.host.SetClock(skew(r), (r.Float64()-0.5)/100)
		}
		s.replicas = append(s.replicas, p)
	}
	s.setLinks()
	return s.replicas[i]
}

// newAddr is called with stateMu held.
func (s *faultSim) newAddr() string {
	s.addrNum++
	return fmt.Sprintf("127.1.%d.%d", s.addrNum/250, s.addrNum%250+1)
}

// launch starts a replica's node. Clients call it at once, while it is joining.
func (s *faultSim) launch(p *replica) *nodeRun {
	s.stateMu.Lock()
	var join []string
	for _, o := range s.replicas {
		join = append(join, o.host.Addr()+harness.SimPort)
	}
	s.stateMu.Unlock()
	a := &nodeRun{killed: harness.ForEver}
	a.SimNode = s.StartOn(p.host, p.name, join, func(c *cluster.Config) {
		c.NearTTL, c.Memory, c.Backups, c.Fence = s.plan.near, s.plan.memory, s.plan.backups, s.plan.fence
		c.Failover = s.plan.failover
		c.Patience = s.plan.patience
		c.Logger = s.watchDrops(c.Logger)
		if s.plan.zones > 0 {
			c.Zone = fmt.Sprint(int(p.name[len(p.name)-1]) % s.plan.zones)
		}
		if c.Memory < 64<<20 && !s.Full {
			c.MaxValue = smallValue
		}
		if s.plan.secret {
			c.Secret = harness.TestSecret
		}
		if c.Backups == 0 {
			c.Backups = -1
		}
		if c.Client = p.client; s.plan.old {
			s.speakAsPlanned(p, c)
		}
	})
	s.openMixed(a)
	s.Use(a.SimNode)
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	if p.run = a; !p.client {
		events, _ := a.Events()
		s.runs = append(s.runs, a)
		s.ending.Go(func() { s.watchEvents(a, events) }) // ends with the node
	}
	return a
}

// killRun ends a node's process at once, or its host loses its power.
func (s *faultSim) killRun(a *nodeRun, power bool) {
	s.stateMu.Lock()
	a.killed = s.log.Now()
	s.stateMu.Unlock()
	s.kept.killed(s.log.Now(), len(s.living())+1, s.plan.sureBackups(), s.splits.open())
	s.Drop(a.SimNode)
	if power {
		a.Host.Crash()
	} else {
		a.Proc.Kill()
	}
	s.ending.Go(func() { _ = a.Close() }) // what is left of it is only memory
}

// A node that cannot hand over in time closes all the same. Its connections and its gossip may
// go on for closeWithin.
const (
	leaveWithin = 10 * time.Second
	closeWithin = 8 * time.Second
)

// leaveRun lets a node leave.
func (s *faultSim) leaveRun(a *nodeRun) {
	begun := s.log.Now()
	table := node.Of(a).Inside().Members.View().Table.Members
	// A node hands over to members that it knows. Others may have started just now, or be cut off.
	alone := !slices.ContainsFunc(s.living(), func(b *nodeRun) bool { return b != a && slices.Contains(table, node.Of(b).Inside().ID) })
	ctx, cancel := context.WithTimeout(context.Background(), leaveWithin)
	defer cancel()
	err := a.Leave(ctx)
	now := s.log.Now()
	s.stateMu.Lock()
	a.left, a.leftAt = true, now
	s.stateMu.Unlock()
	s.Drop(a.SimNode)
	if took := now - begun; took > leaveWithin+closeWithin {
		s.broken("P4", "%s took %v to leave, want %v at most", a.Name(), took, leaveWithin+closeWithin)
	}
	if err != nil {
		s.say("%s left after %v: %v", a.Name(), now-begun, err)
	}
	if err != nil || s.splits.overlap(harness.Span{From: begun, To: now + 1}) || len(s.living()) == 0 || alone {
		s.kept.mayLose(harness.Span{From: begun, To: now})
	}
	s.ending.Go(func() { _ = a.Close() }) // Leave may have given up
}

// linkChange changes the links between hosts for a while.
type linkChange struct {
	apply func(from, to string, l *sim.Link)
	off   bool // at the moment
}

// changeLinks makes a change and returns a function that takes it back.
func (s *faultSim) changeLinks(apply func(from, to string, l *sim.Link)) (x *linkChange, undo func()) {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	x = &linkChange{apply: apply}
	s.changes = append(s.changes, x)
	s.setLinks()
	return x, func() {
		s.stateMu.Lock()
		defer s.stateMu.Unlock()
		s.changes = slices.DeleteFunc(s.changes, func(o *linkChange) bool { return o == x })
		s.setLinks()
	}
}

// setLinks makes all links what the plan and the present changes say. It is called with
// stateMu held.
func (s *faultSim) setLinks() {
	all := slices.Concat(s.replicas, s.guests)
	for _, a := range all {
		for _, b := range all {
			if a == b {
				continue
			}
			from, to := a.host.Name(), b.host.Name()
			l := s.plannedLink(from, to)
			for _, x := range s.changes {
				if !x.off {
					x.apply(from, to, &l)
				}
			}
			if l != s.Net.Link(from, to) {
				s.Net.SetLink(from, to, l)
			}
		}
	}
}

func (s *faultSim) plannedLink(from, to string) sim.Link {
	if !s.plan.uneven {
		return sim.LAN()
	}
	h := uint64(17)
	for _, c := range []byte(from + ">" + to) {
		h = h*31 + uint64(c)
	}
	return harness.Uneven(rand.New(rand.NewPCG(s.Seed, h)))()
}

// restoreLinks takes all changes back. By then each fault has done so; this makes sure.
func (s *faultSim) restoreLinks() {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	s.changes = nil
	s.setLinks()
}
