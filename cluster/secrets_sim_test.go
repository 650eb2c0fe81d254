package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/sim"
)

// The secret is changed node by node, while calls go on. None fails, and what is deleted
// on one node is gone on all others at any moment.
func TestSimSecretIsChanged(t *testing.T) {
	needLong(t)
	const entries = 1000
	next := wire.NewSecret()
	for name, change := range map[string]func(s *simulation, n *simNode, secret string, old ...string){
		"by a rolling restart": func(s *simulation, n *simNode, secret string, old ...string) {
			s.change = withSecret(secret, old...)
			s.leave(n)
			s.joinOn(n.host, n.Name())
		},
		"at run time": func(s *simulation, n *simNode, secret string, old ...string) {
			if err := n.SetSecrets(secret, old...); err != nil {
				t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, gigabit(), func(s *simulation) {
				s.secret = testSecret
				s.cluster(3)
				s.fill(entries)
				pauses(s, entries, func() {
					for round, old := range [][]string{{testSecret}, nil} {
						for i, n := range s.all() {
							change(s, n, next, old...)
							s.logsOut(fmt.Sprint("session", round, i))
							s.agreed()
						}
					}
				})
				s.change = nil // it has the old secret
				late := s.startOn(s.host(), "late", s.addrs(), nil)
				eventually(t, "a node with the old secret hears why it is refused", func() bool {
					return strings.Contains(late.members.Gossip.Seeds()[0].String(), "another secret")
				})
				if n := len(late.Members()); n != 1 {
					t.Errorf("it has %d members", n)
				}
				s.closing.Go(func() { _ = late.Close() })
			})
		})
	}
}

// One node keeps the old secret. When the others remove it, that node can no longer read from
// them, although it was connected, and they go on without it.
func TestSimRemovedSecretCutsOff(t *testing.T) {
	needLong(t)
	simulate(t, 1, gigabit(), func(s *simulation) {
		s.secret = testSecret
		nodes := s.cluster(4)
		leaked, others := nodes[3], nodes[:3]
		key := s.ownedBy(others[0], "keep", 1)[0]
		if err := others[0].keep.Set(context.Background(), key, []byte("secret")); err != nil {
			t.Fatal(err)
		}
		next := wire.NewSecret()
		for _, old := range [][]string{{testSecret}, nil} {
			for _, n := range others {
				if err := n.SetSecrets(next, old...); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(100 * time.Millisecond) // the new certificates arrive
		}
		s.drop(leaked)
		if v, err := leaked.keep.Get(context.Background(), key); err == nil || errors.Is(err, ErrNotFound) {
			t.Errorf("the node with the old secret reads %q, error %v", v, err)
		}
		eventually(t, "the others go on without it", func() bool {
			return slices.ContainsFunc(others[0].Members(), func(m Member) bool { return m.Name == leaked.Name() && m.State == "dead" })
		})
		if v, err := others[1].keep.Get(context.Background(), key); err != nil || string(v) != "secret" {
			t.Errorf("another node reads %q, error %v", v, err)
		}
		s.closing.Go(func() { _ = leaked.Close() })
	})
}

// A node that was forgotten when the secret changed is refused for as long as it runs. The
// others log that once.
func TestSimLogForgottenSecret(t *testing.T) {
	needLong(t)
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		s.secret = wire.NewSecret()
		var log nodeLog
		first := s.startOn(s.host(), "first", nil, func(c *Config) { c.Logger = log.logger() })
		s.use(first)
		waitActive(t, first.Node)
		for i := range 2 {
			forgotten := s.startOn(s.host(), fmt.Sprint("forgotten", i), s.addrs(), withSecret(testSecret))
			defer func() { _ = forgotten.Close() }()
		}
		time.Sleep(50 * time.Minute)
		if got := log.next(); strings.Count(got, "refused a stranger: it has another secret from=127.1.") != 2 || strings.Count(got, "\n") != 3 {
			t.Errorf("it logs\n%s", got)
		}
	})
}

// logsOut deletes a key on each node in turn and looks for it on all.
func (s *simulation) logsOut(key string) {
	s.t.Helper()
	ctx := context.Background()
	nodes := s.all()
	for i, n := range nodes {
		if err := nodes[(i+1)%len(nodes)].keep.Set(ctx, key, []byte(key)); err != nil {
			s.errorf("a login: %v", err)
		}
		if err := n.keep.Delete(ctx, key); err != nil {
			s.errorf("a logout: %v", err)
		}
		for _, o := range nodes {
			if _, err := o.keep.Get(ctx, key); !errors.Is(err, ErrNotFound) {
				s.errorf("%s after the logout on %s: error %v", o.Name(), n.Name(), err)
			}
		}
	}
}
