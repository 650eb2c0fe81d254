package node_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
)

// extras are what TestSim adds to a plan. The tests that repeat chosen seeds do without them.
type extras struct {
	guests   int  // nodes with Config.Client
	old      bool // the replica n1 speaks an older protocol
	oldMinor byte
	failover time.Duration // 0: the default
	patience time.Duration // 0: the default
}

// fullMemory has room for some hundred entries.
const fullMemory = 64 << 10

// drawExtras adds the extras. The seed's remainder chooses the main one, so that a few seeds have them all.
func (s *faultSim) drawExtras() {
	p, r := s.plan, rand.New(rand.NewPCG(s.Seed, 20))
	defer p.drawBackups(rand.New(rand.NewPCG(s.Seed, 21))) // when the nodes are known
	if p.nodes > 9 {                                       // the extras would take too long
		return
	}
	p.guests = r.IntN(3)
	p.failover = harness.FailoverOf(s.Seed)
	switch s.Seed % 5 {
	case 0:
		if p.lasts <= time.Minute { // loading the pages takes long
			s.Full, p.memory, p.padded = true, harness.FullMemory, false
		}
	case 2:
		if p.memory > smallMemory { // with right clocks, so that deletions are checked
			p.memory, p.padded, p.skewed = fullMemory, false, false
			p.faults = slices.DeleteFunc(p.faults, func(k fault) bool { return k.kind == faultClock })
		}
	case 3:
		p.drawRestarts(r)
	}
	if s.Seed%5 == 4 || harness.OneIn(r, 8) {
		p.old, p.oldMinor, p.secret = true, []byte{0, 2, 3}[r.IntN(3)], false
	}
	if p.hasOld(0) { // a client cannot start if only that member is left
		p.guests = 0
	}
}

// drawBackups gives half of the clusters that are large enough the most backups.
func (p *plan) drawBackups(r *rand.Rand) {
	if p.nodes > cluster.MaxBackups && harness.OneIn(r, 2) {
		p.backups = cluster.MaxBackups
	}
	p.backups = cmp.Or(*harness.BackupCount, p.backups)
}

// sureBackups is how many backups the cluster keeps at least, if it has enough nodes.
func (p *plan) sureBackups() int {
	if p.old {
		return min(p.backups, compat.OldMaxBackups)
	}
	return p.backups
}

// drawRestarts replaces the faults by rolling restarts of a cluster with a fence.
func (p *plan) drawRestarts(r *rand.Rand) {
	const restarts, every = 12, 4 * time.Second
	p.nodes, p.backups, p.skewed, p.faults = 3+2*r.IntN(2), max(p.backups, 1), false, nil
	p.most, p.fence, p.lasts, p.bursts = p.nodes, p.nodes/2+1, (restarts+1)*every, 20
	for i := range restarts {
		k := fault{kind: faultLeave, at: time.Duration(i+1) * every, nodes: []int{i % p.nodes}, lasts: harness.Between(r, 10*time.Millisecond, time.Second)}
		if harness.OneIn(r, 3) {
			k.kind = faultCrash
		}
		p.faults = append(p.faults, k)
	}
}

func (e extras) String() string {
	text := fmt.Sprintf("%d nodes that are clients", e.guests)
	if e.old {
		text += fmt.Sprintf(", n1 speaks protocol 5.%d", e.oldMinor)
	}
	return text
}

func (e extras) hasOld(minor byte) bool { return e.old && e.oldMinor == minor }

func (p *plan) evicts() bool { return p.memory < 64<<20 }

// speakAsPlanned lets the older replica name its version in its record. Both ends of each of its connections
// take the other for that old. It still runs today's code: make upgrade has the real releases.
func (s *faultSim) speakAsPlanned(p *replica, c *cluster.Config) {
	old, dial := s.replica(0), harness.Env(c).Dial
	if p == old {
		harness.Env(c).Speaks = wire.Version{Major: codec.Protocol.Major, Minor: s.plan.oldMinor}
		c.Backups = min(c.Backups, compat.OldMaxBackups)
	}
	harness.AsProtocol(s.plan.oldMinor)(c)
	dialOld := harness.Env(c).Dial
	harness.Env(c).Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if p == old || strings.HasPrefix(addr, old.host.Addr()+":") {
			return dialOld(ctx, network, addr)
		}
		return dial(ctx, network, addr)
	}
}

// startGuests starts the nodes that are clients.
func (s *faultSim) startGuests(running *sync.WaitGroup) {
	for i := range s.plan.guests {
		p := s.addGuest(i)
		s.launch(p)
		running.Go(func() { s.restartGuest(p, rand.New(rand.NewPCG(s.Seed, 30+uint64(i)))) })
	}
}

// addGuest adds a host for a client. In a partition it is on the side that is not cut off.
func (s *faultSim) addGuest(i int) *replica {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	name := fmt.Sprint("client", i+1)
	p := &replica{name: name, host: s.Net.Host("host of "+name, s.newAddr()), client: true}
	s.guests = append(s.guests, p)
	s.setLinks()
	return p
}

// restartGuest kills a client at a random time, with its locks and near copies. It starts another, which has
// the members' present addresses.
func (s *faultSim) restartGuest(p *replica, r *rand.Rand) {
	s.sleep(time.Duration(r.Int64N(int64(s.plan.lasts))))
	s.stateMu.Lock()
	a := p.run
	a.killed = s.log.Now()
	s.stateMu.Unlock()
	s.say("%s is killed, and starts again", p.name)
	s.Drop(a.SimNode)
	a.Proc.Kill()
	s.ending.Go(func() { _ = a.Close() })
	s.launch(p)
}

// guestRuns lists the clients that run. It is called with stateMu held.
func (s *faultSim) guestRuns() (list []*nodeRun) {
	for _, p := range s.guests {
		if p.run != nil && p.run.up() {
			list = append(list, p.run)
		}
	}
	return list
}

// withGuests adds the clients that run to a list of members.
func (s *faultSim) withGuests(members []*nodeRun) []*nodeRun {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	return slices.Concat(members, s.guestRuns())
}
