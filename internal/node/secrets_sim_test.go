//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

// The secret is changed node by node, while calls go on. None fails, and what is deleted
// on one node is gone on all others at any moment.
func TestSimSecretIsChanged(t *testing.T) {
	const entries = 1000
	next := testsecret.New()
	for name, change := range map[string]func(s *harness.Simulation, n *harness.SimNode, secret string, old ...string){
		"by a rolling restart": func(s *harness.Simulation, n *harness.SimNode, secret string, old ...string) {
			s.Change = harness.WithSecret(secret, old...)
			s.Leave(n)
			s.JoinOn(n.Host, n.Name())
		},
		"at run time": func(s *harness.Simulation, n *harness.SimNode, secret string, old ...string) {
			if err := n.SetSecrets(secret, old...); err != nil {
				t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
				s.Secret = harness.TestSecret
				s.Cluster(3)
				s.Fill(entries)
				pauses(s, entries, func() {
					for round, old := range [][]string{{harness.TestSecret}, nil} {
						for i, n := range s.All() {
							change(s, n, next, old...)
							logsOut(s, fmt.Sprint("session", round, i))
							s.Agreed()
						}
					}
				})
				s.Change = nil // it has the old secret
				late := s.StartOn(s.Host(), "late", s.Addrs(), nil)
				harness.Eventually(t, "a node with the old secret hears why it is refused", func() bool {
					return strings.Contains(node.Of(late).Inside().Gossip.Seeds()[0].String(), "another secret")
				})
				if n := len(late.Members()); n != 1 {
					t.Errorf("it has %d members", n)
				}
				s.Closing.Go(func() { _ = late.Close() })
			})
		})
	}
}

// logsOut deletes a key on each node in turn and looks for it on all.
func logsOut(s *harness.Simulation, key string) {
	s.T.Helper()
	ctx := context.Background()
	nodes := s.All()
	for i, n := range nodes {
		if err := nodes[(i+1)%len(nodes)].Keep.Set(ctx, key, []byte(key)); err != nil {
			s.Errorf("a login: %v", err)
		}
		if err := n.Keep.Delete(ctx, key); err != nil {
			s.Errorf("a logout: %v", err)
		}
		for _, o := range nodes {
			if _, err := o.Keep.Get(ctx, key); !errors.Is(err, cluster.ErrNotFound) {
				s.Errorf("%s after the logout on %s: error %v", o.Name(), n.Name(), err)
			}
		}
	}
}
