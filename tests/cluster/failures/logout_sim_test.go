package failures

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// logouts plays a race that brings sessions back: a request finds no session in the cache and
// loads it from the database, the user logs out, and the request stores the session.
type logouts struct {
	*harness.Simulation
	keep     time.Duration // Options.KeepDeleted
	database sync.Map      // the sessions of those who are logged in
	refused  atomic.Int64  // late Sets

	mu   sync.Mutex      // guards back
	back map[string]bool // sessions that were served after their logout
}

// No session is served after its logout has returned nil, while members join, leave and die.
// Without KeepDeleted many are.
func TestSimLogout(t *testing.T) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
		for _, tt := range []struct {
			keep  time.Duration
			races int
		}{{time.Minute, harness.Count(10_000)}, {0, 500}} {
			l := &logouts{keep: tt.keep, back: make(map[string]bool)}
			changes := 0
			harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
				s.Quiet = true
				l.Simulation = s
				changes = l.play(tt.races)
			})
			if (len(l.back) > 0) != (tt.keep == 0) || (l.refused.Load() > 0) != (tt.keep > 0) {
				t.Errorf("with KeepDeleted %v, %d sessions came back", tt.keep, len(l.back))
			}
			t.Logf("KeepDeleted %v: %d races, %d changes of the members, %d late Sets refused, %d sessions came back",
				tt.keep, tt.races, changes, l.refused.Load(), len(l.back))
		}
	})
}

// play returns how often the members have changed.
func (l *logouts) play(races int) (changes int) {
	l.Cluster(3)
	const users = 100
	tokens := make([][]string, users)
	var playing sync.WaitGroup
	for u := range tokens {
		for i := range races / users {
			tokens[u] = append(tokens[u], fmt.Sprint(u, "/", i))
		}
		playing.Go(func() {
			r := rand.New(rand.NewPCG(l.Seed, uint64(u)))
			for _, token := range tokens[u] {
				l.race(r, token)
			}
		})
	}
	over := make(chan struct{})
	go func() { // ends with the races
		playing.Wait()
		close(over)
	}()
	changes = l.changeMembers(over)
	for _, n := range l.All() { // a Set that has failed may have landed later
		for _, list := range tokens {
			found, err := l.open(n).GetMany(context.Background(), list)
			if err != nil {
				l.Errorf("%v", err)
			}
			for token := range found {
				l.back[token] = true
			}
		}
	}
	return changes
}

// changeMembers lets nodes join, leave and die until the races are over. Sometimes two die at once,
// and with them all that was known of some keys.
func (l *logouts) changeMembers(over chan struct{}) (changes int) {
	r := rand.New(rand.NewPCG(l.Seed, 1000))
	for ; ; changes++ {
		l.Agreed()
		l.BackedUp(1)
		select {
		case <-over:
			return changes
		case <-time.After(time.Duration(r.IntN(10)) * time.Second):
		}
		switch nodes := l.All(); {
		case len(nodes) < 4:
			l.Join(fmt.Sprint("later", changes))
		case r.IntN(2) == 0:
			l.Leave(nodes[r.IntN(4)])
		default:
			for _, n := range nodes[:1+r.IntN(2)] {
				l.Kill(n)
			}
		}
	}
}

func (l *logouts) race(r *rand.Rand, token string) {
	ctx := context.Background()
	l.database.Store(token, true)
	here, there := l.Pick(r), l.Pick(r)
	slow := time.Duration(r.IntN(4000)) * time.Microsecond
	if r.IntN(10) == 0 {
		slow *= 5000 // up to 20 s, in which members change
	}
	request := make(chan struct{})
	go func() { // ends with the request
		defer close(request)
		_, err := l.open(here).Get(ctx, token)
		if _, ok := l.database.Load(token); !ok || !errors.Is(err, cluster.ErrNotFound) {
			return
		}
		time.Sleep(slow)
		if errors.Is(l.open(here).Set(ctx, token, "a session", cluster.Tags(token)), cluster.ErrDeleted) {
			l.refused.Add(1)
		}
	}()
	time.Sleep(time.Duration(r.IntN(3000)) * time.Microsecond)
	l.database.Delete(token)
	logout := (*cluster.Cache[string]).Delete
	if r.IntN(10) == 0 { // everywhere
		logout = (*cluster.Cache[string]).InvalidateTags
	}
	for logout(l.open(there), ctx, token) != nil {
		there = l.Pick(r)
	}
	l.look(l.Pick(r), token)
	<-request
	for _, n := range l.All() {
		l.look(n, token)
	}
}

// look reads a session whose user has logged out.
func (l *logouts) look(n *harness.SimNode, token string) {
	_, err := l.open(n).Get(context.Background(), token)
	if err == nil && slices.Contains(l.All(), n) { // a killed process answers nobody
		l.mu.Lock()
		defer l.mu.Unlock()
		l.back[token] = true
	}
}

func (l *logouts) open(n *harness.SimNode) *cluster.Cache[string] {
	c, err := cluster.NewCache(n.Node, "sessions", cluster.Options[string]{KeepDeleted: l.keep})
	if err != nil {
		l.T.Fatal(err)
	}
	return c
}

// More members die than there are backups. Nobody knows any longer what was deleted, so late Sets are
// refused all the same.
func TestSimLostDeletions(t *testing.T) {
	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
		l := &logouts{Simulation: s, keep: time.Minute}
		nodes := s.Cluster(4)
		s.BackedUp(1)
		ctx := context.Background()
		for i := range 100 {
			if err := l.open(nodes[3]).Delete(ctx, fmt.Sprint(i)); err != nil {
				t.Error(err)
			}
		}
		s.Kill(nodes[0])
		s.Kill(nodes[1])
		s.Agreed()
		for i := range 100 {
			if err := l.open(nodes[2]).Set(ctx, fmt.Sprint(i), "late"); !errors.Is(err, cluster.ErrDeleted) {
				t.Errorf("a late Set returns %v", err)
			}
		}
	})
}
