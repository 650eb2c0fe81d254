//go:build long

package failures

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/session"
	"github.com/peercache/peercache/tests/tools/harness"
)

// shops are three nodes with package session. The first node is the one that fails.
type shops struct {
	*harness.Simulation
	nodes []*harness.SimNode
	all   []*session.Cluster
}

func simulateShops(t *testing.T, change func(*cluster.Config), f func(s shops)) {
	t.Helper()
	harness.Simulate(t, 1, simnet.LAN(), func(simulation *harness.Simulation) {
		simulation.Quiet, simulation.Change = true, change
		s := shops{Simulation: simulation, nodes: simulation.Cluster(3)}
		for _, n := range s.nodes {
			c, err := session.New(n.Node, session.Options{})
			if err != nil {
				t.Fatal(err)
			}
			s.all = append(s.all, c)
		}
		time.Sleep(8 * time.Second) // the leases of earlier owners end
		f(s)
	})
}

// store stores a session of one user on a node. Its text tells its versions apart.
func (s shops) store(node int, token, text string) error {
	return s.all[node].Store(context.Background(), session.CachedSession{
		Token: token, AuthenticationStrategy: text, User: &session.CachedSessionUser{ID: session.NumberID(1)},
	})
}

// want checks the text of a session on a node; "" is a miss.
func (s shops) want(node int, token, text string) {
	got, _, err := s.all[node].Lookup(context.Background(), token)
	if got.AuthenticationStrategy != text || err != nil && !errors.Is(err, session.ErrNotFound) {
		s.Errorf("%s is %q, %v; want %q", token, got.AuthenticationStrategy, err, text)
	}
}

// KeepDeleted refuses Sets for 5 s after a clear. A Set after a miss may wait longer for a paused node's lease.
func TestSimWaitingFillDoesNotOutlastAClear(t *testing.T) {
	simulateShops(t, func(c *cluster.Config) { c.NearTTL = 7 * time.Second }, func(s shops) {
		var tokens []string
		for _, n := range s.nodes {
			tokens = append(tokens, s.OwnedBy(n, session.DefaultName, 10)...)
		}
		for i, token := range tokens {
			s.want(1, token, "")
			if i%2 == 0 { // another request is faster
				if err := s.store(2, token, "old"); err != nil {
					s.Errorf("%v", err)
				}
				s.want(0, token, "old")
			}
		}
		s.nodes[0].Freeze()
		defer s.nodes[0].Thaw()
		var calls sync.WaitGroup // they end with their calls
		for _, token := range tokens {
			calls.Go(func() { _ = s.store(1, token, "late") }) // nil if it comes before the clear
		}
		time.Sleep(50 * time.Millisecond)
		if err := s.all[2].Clear(context.Background()); err != nil {
			s.Errorf("%v", err)
		}
		calls.Wait()
		for _, token := range tokens {
			s.want(1, token, "")
		}
	})
}

// beforeSet is an Observer that runs a function once, before the next Set is sent.
type beforeSet struct{ atomic.Pointer[func()] }

func (b *beforeSet) Begin(ctx context.Context, step *cluster.Step) (context.Context, func(error)) {
	if step.Kind == cluster.StepCall && step.Name == "set" {
		if f := b.Swap(nil); f != nil {
			(*f)()
		}
	}
	return ctx, nil
}

// The owner executes the Set that follows a miss, and its answer is lost. Another node may store a newer session.
func TestSimFillWhoseAnswerIsLost(t *testing.T) {
	for _, last := range []string{"first", "second"} {
		var observer beforeSet
		simulateShops(t, func(c *cluster.Config) { c.Observer = &observer }, func(s shops) {
			tokens := s.OwnedBy(s.nodes[0], session.DefaultName, 50)
			token := tokens[slices.IndexFunc(tokens, func(token string) bool {
				return s.nodes[0].Where(session.DefaultName, token).Backups[0] == s.nodes[2].Name()
			})]
			s.want(1, token, "")
			cut := func() {
				s.Net.SetLink(s.nodes[0].Host.Name(), s.nodes[1].Host.Name(), simnet.Link{Cut: simnet.BlackHole})
			}
			observer.Store(&cut)
			filled := make(chan error, 1)
			go func() { filled <- s.store(1, token, "first") }() // ends with its call
			time.Sleep(50 * time.Millisecond)
			s.want(2, token, "first")
			if last != "first" {
				if err := s.store(2, token, last); err != nil {
					s.Errorf("%v", err)
				}
			}
			s.Crash(true, s.nodes[0])
			if err := <-filled; last == "first" && err != nil || last != "first" && !errors.Is(err, cluster.ErrUnavailable) {
				s.Errorf("before %q the Set returns %v", last, err)
			}
			s.want(1, token, last)
		})
	}
}

// A Set of a session that the request has found outlasts an owner that hangs.
func TestSimSetAfterAHitWhileAReplicaHangs(t *testing.T) {
	simulateShops(t, nil, func(s shops) {
		token := s.OwnedBy(s.nodes[0], session.DefaultName, 1)[0]
		if err := s.store(2, token, "old"); err != nil {
			s.Errorf("%v", err)
		}
		s.want(1, token, "old")
		s.nodes[0].Freeze()
		defer s.nodes[0].Thaw()
		if err := s.store(1, token, "new"); err != nil {
			s.Errorf("%v", err)
		}
		s.want(2, token, "new")
	})
}
