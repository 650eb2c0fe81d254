package cluster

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

	"github.com/peercache/peercache/tests/tools/sim"
)

// logouts plays a race that brings sessions back: a request finds no session in the cache and
// loads it from the database, the user logs out, and the request stores the session.
type logouts struct {
	*simulation
	keep     time.Duration // Options.KeepDeleted
	database sync.Map      // the sessions of those who are logged in
	refused  atomic.Int64  // late Sets

	mu   sync.Mutex      // guards back
	back map[string]bool // sessions that were served after their logout
}

// No session is served after its logout has returned nil, while members join, leave and die.
// Without KeepDeleted many are.
func TestSimLogout(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, seed uint64) {
		for _, tt := range []struct {
			keep  time.Duration
			races int
		}{{time.Minute, count(10_000)}, {0, 500}} {
			l := &logouts{keep: tt.keep, back: make(map[string]bool)}
			changes := 0
			simulate(t, seed, sim.LAN(), func(s *simulation) {
				s.quiet = true
				l.simulation = s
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
	l.cluster(3)
	const users = 100
	tokens := make([][]string, users)
	var playing sync.WaitGroup
	for u := range tokens {
		for i := range races / users {
			tokens[u] = append(tokens[u], fmt.Sprint(u, "/", i))
		}
		playing.Go(func() {
			r := rand.New(rand.NewPCG(l.seed, uint64(u)))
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
	for _, n := range l.all() { // a Set that has failed may have landed later
		for _, list := range tokens {
			found, err := l.open(n).GetMany(context.Background(), list)
			if err != nil {
				l.errorf("%v", err)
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
	r := rand.New(rand.NewPCG(l.seed, 1000))
	for ; ; changes++ {
		l.agreed()
		l.backedUp(1)
		select {
		case <-over:
			return changes
		case <-time.After(time.Duration(r.IntN(10)) * time.Second):
		}
		switch nodes := l.all(); {
		case len(nodes) < 4:
			l.join(fmt.Sprint("later", changes))
		case r.IntN(2) == 0:
			l.leave(nodes[r.IntN(4)])
		default:
			for _, n := range nodes[:1+r.IntN(2)] {
				l.kill(n)
			}
		}
	}
}

func (l *logouts) race(r *rand.Rand, token string) {
	ctx := context.Background()
	l.database.Store(token, true)
	here, there := l.pick(r), l.pick(r)
	slow := time.Duration(r.IntN(4000)) * time.Microsecond
	if r.IntN(10) == 0 {
		slow *= 5000 // up to 20 s, in which members change
	}
	request := make(chan struct{})
	go func() { // ends with the request
		defer close(request)
		_, err := l.open(here).Get(ctx, token)
		if _, ok := l.database.Load(token); !ok || !errors.Is(err, ErrNotFound) {
			return
		}
		time.Sleep(slow)
		if errors.Is(l.open(here).Set(ctx, token, "a session", Tags(token)), ErrDeleted) {
			l.refused.Add(1)
		}
	}()
	time.Sleep(time.Duration(r.IntN(3000)) * time.Microsecond)
	l.database.Delete(token)
	logout := (*Cache[string]).Delete
	if r.IntN(10) == 0 { // everywhere
		logout = (*Cache[string]).InvalidateTags
	}
	for logout(l.open(there), ctx, token) != nil {
		there = l.pick(r)
	}
	l.look(l.pick(r), token)
	<-request
	for _, n := range l.all() {
		l.look(n, token)
	}
}

// look reads a session whose user has logged out.
func (l *logouts) look(n *simNode, token string) {
	_, err := l.open(n).Get(context.Background(), token)
	if err == nil && slices.Contains(l.all(), n) { // a killed process answers nobody
		l.mu.Lock()
		defer l.mu.Unlock()
		l.back[token] = true
	}
}

func (l *logouts) open(n *simNode) *Cache[string] {
	c, err := NewCache(n.Node, "sessions", Options[string]{KeepDeleted: l.keep})
	if err != nil {
		l.t.Fatal(err)
	}
	return c
}

// More members die than there are backups. Nobody knows any longer what was deleted, so late Sets are
// refused all the same.
func TestSimLostDeletions(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		l := &logouts{simulation: s, keep: time.Minute}
		nodes := s.cluster(4)
		s.backedUp(1)
		ctx := context.Background()
		for i := range 100 {
			if err := l.open(nodes[3]).Delete(ctx, fmt.Sprint(i)); err != nil {
				t.Error(err)
			}
		}
		s.kill(nodes[0])
		s.kill(nodes[1])
		s.agreed()
		for i := range 100 {
			if err := l.open(nodes[2]).Set(ctx, fmt.Sprint(i), "late"); !errors.Is(err, ErrDeleted) {
				t.Errorf("a late Set returns %v", err)
			}
		}
	})
}
