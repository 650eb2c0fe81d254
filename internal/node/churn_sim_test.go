package node_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// TestSimChurn lets nodes start, leave and be killed within milliseconds of each other.
// Members then hear of the changes in different orders, and go through different tables.
// A node is killed only when P2 allows it: when Stats has shown every slot backed up since
// the last kill. No acknowledged entry may be lost.
func TestSimChurn(t *testing.T) {
	slow.Long(t)
	harness.EachSeed(t, 2, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
			x := &churn{Simulation: s, r: rand.New(rand.NewPCG(seed, 21)), leaving: make(map[*harness.SimNode]bool)}
			x.run()
		})
	})
}

const (
	churnBackups = 1
	churnMost    = 6 // nodes that stay
	churnRounds  = 10
)

type churn struct {
	*harness.Simulation
	r      *rand.Rand
	count  int            // nodes so far
	killed int            // since every slot was last backed up
	ending sync.WaitGroup // nodes that leave or were killed

	churnMu sync.Mutex // guards what follows
	story   []string
	sets    int
	acked   []string // keys
	alive   []*harness.SimNode
	leaving map[*harness.SimNode]bool
}

func (s *churn) run() {
	s.Near = []time.Duration{-1, 100 * time.Millisecond}[s.r.IntN(2)]
	s.Change = harness.Backups(churnBackups)
	s.MayFail = true
	for range 4 {
		harness.WaitActive(s.T, s.launch().Node)
	}
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	clients.Go(func() { s.Client(ctx, 0) })
	for range 3 {
		clients.Go(func() { s.write(ctx) })
	}
	for range churnRounds {
		for range 2 + s.r.IntN(7) {
			if s.happen() {
				time.Sleep(harness.Between(s.r, 100*time.Microsecond, 100*time.Millisecond))
			}
		}
		for len(s.living()) < churnBackups+2 {
			s.launch()
		}
		harness.Eventually(s.T, "all is backed up after the changes", s.settled)
		s.say("settled")
		if s.check(); s.T.Failed() {
			s.T.Log(strings.Join(s.story[max(0, len(s.story)-40):], "\n"))
			break
		}
	}
	stop()
	clients.Wait()
	s.CloseAll()
	s.ending.Wait()
}

func (s *churn) say(format string, args ...any) {
	s.churnMu.Lock()
	defer s.churnMu.Unlock()
	s.story = append(s.story, fmt.Sprintf("%12v ", time.Since(s.Start).Round(time.Microsecond))+fmt.Sprintf(format, args...))
}

func (s *churn) living() []*harness.SimNode {
	s.churnMu.Lock()
	defer s.churnMu.Unlock()
	return slices.Clone(s.alive)
}

// BackedUp tells whether Stats allows a kill.
func (s *churn) backedUp() bool {
	sum := 0
	for _, n := range s.living() {
		st := n.Stats()
		sum += st.SlotsBackedUp
		if node.Of(n).Inside().Members.Self().State != roster.Joining && st.Backups != churnBackups {
			return false
		}
	}
	return sum == cache.Slots
}

// happen lets one node start, leave or be killed, and tells whether one could.
func (s *churn) happen() bool {
	nodes := s.living()
	s.churnMu.Lock()
	stay := slices.DeleteFunc(slices.Clone(nodes), func(n *harness.SimNode) bool { return s.leaving[n] })
	s.churnMu.Unlock()
	serve := slices.DeleteFunc(slices.Clone(stay), func(n *harness.SimNode) bool { return node.Of(n).Inside().Members.Self().State != roster.Active })
	switch s.r.IntN(3) {
	case 0:
		if len(stay) == churnMost {
			return false
		}
		s.launch()
	case 1:
		if len(serve) <= churnBackups+1 {
			return false
		}
		s.goodbye(stay[s.r.IntN(len(stay))])
	case 2:
		if s.backedUp() {
			s.killed = 0
		}
		if s.killed == churnBackups || len(serve) <= churnBackups+1 {
			return false
		}
		n := nodes[s.r.IntN(len(nodes))]
		if harness.OneIn(s.r, 2) {
			n = nodes[len(nodes)-1]
			s.justActive(n)
		}
		s.kill(n)
	}
	return true
}

func (s *churn) launch() *harness.SimNode {
	s.count++
	n := s.StartOn(s.Host(), fmt.Sprint("n", s.count), s.Addrs(), nil)
	s.Use(n)
	s.churnMu.Lock()
	s.alive = append(s.alive, n)
	s.churnMu.Unlock()
	s.say("%s starts", n.Name())
	return n
}

func (s *churn) goodbye(n *harness.SimNode) {
	s.churnMu.Lock()
	s.leaving[n] = true
	s.churnMu.Unlock()
	s.Drop(n)
	s.say("%s leaves", n.Name())
	s.ending.Go(func() { // ends when it has left or was killed
		err := n.Leave(context.Background())
		if s.remove(n) && err != nil {
			s.Errorf("%s leaves: %v", n.Name(), err)
		}
		s.say("%s has left: %v", n.Name(), err)
		_ = n.Close()
	})
}

func (s *churn) kill(n *harness.SimNode) {
	s.killed++
	s.remove(n)
	s.Drop(n)
	s.say("%s is killed", n.Name())
	n.Proc.Kill()
	s.ending.Go(func() { _ = n.Close() }) // what is left of it is only memory
}

// remove notes that a node is gone, and tells whether it was there.
func (s *churn) remove(n *harness.SimNode) bool {
	s.churnMu.Lock()
	defer s.churnMu.Unlock()
	i := slices.Index(s.alive, n)
	if i >= 0 {
		s.alive = slices.Delete(s.alive, i, i+1)
	}
	return i >= 0
}

// justActive waits until a node that starts has turned active, and a few milliseconds
// more: it is taking its slots then.
func (s *churn) justActive(n *harness.SimNode) {
	for end := time.Now().Add(100 * time.Millisecond); node.Of(n).Inside().Members.Self().State == roster.Joining && time.Now().Before(end); {
		time.Sleep(100 * time.Microsecond)
	}
	time.Sleep(time.Duration(s.r.IntN(5000)) * time.Microsecond)
}

// write sets one key after another.
func (s *churn) write(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		nodes := s.All()
		s.churnMu.Lock()
		s.sets++
		key, n := harness.Kept(s.sets), nodes[s.sets%len(nodes)]
		s.churnMu.Unlock()
		if n.Keep.Set(ctx, key, []byte(key)) == nil && slices.Contains(s.living(), n) {
			s.churnMu.Lock()
			s.acked = append(s.acked, key)
			s.churnMu.Unlock()
		}
	}
}

// settled tells whether nobody comes or goes, and every slot is backed up.
func (s *churn) settled() bool {
	nodes := s.All()
	for _, n := range nodes {
		v := node.Of(n).Inside().Members.View()
		if node.Of(n).Inside().Members.Self().State != roster.Active || len(v.Table.Active) != len(nodes) || len(v.Table.Members) != len(nodes) {
			return false
		}
	}
	return len(nodes) == len(s.living()) && s.backedUp()
}

// check looks for lost entries, and for old copies that nobody has freed.
func (s *churn) check() {
	s.churnMu.Lock()
	keys := slices.Clone(s.acked)
	s.churnMu.Unlock()
	for _, n := range s.All() {
		if old := node.Of(n).Inside().Slots.Lost(); old > 0 {
			s.Errorf("%s: %d old copies are left", n.Name(), old)
		}
		got, err := n.Keep.GetMany(context.Background(), keys)
		if err != nil {
			s.Errorf("reading all: %v", err)
		}
		lost := slices.DeleteFunc(slices.Clone(keys), func(k string) bool { return string(got[k]) == k })
		if len(lost) > 0 {
			s.Errorf("%s: %d of %d entries are lost, for instance %v", n.Name(), len(lost), len(keys), lost[:min(len(lost), 5)])
		}
	}
}
