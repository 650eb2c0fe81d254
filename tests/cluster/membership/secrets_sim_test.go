//go:build long

package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

// One node keeps the old secret. When the others remove it, that node can no longer read from
// them, although it was connected, and they go on without it.
func TestSimRemovedSecretCutsOff(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		s.Secret = harness.TestSecret
		nodes := s.Cluster(4)
		leaked, others := nodes[3], nodes[:3]
		key := s.OwnedBy(others[0], "keep", 1)[0]
		if err := others[0].Keep.Set(context.Background(), key, []byte("secret")); err != nil {
			t.Fatal(err)
		}
		next := testsecret.New()
		for _, old := range [][]string{{harness.TestSecret}, nil} {
			for _, n := range others {
				if err := n.SetSecrets(next, old...); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(100 * time.Millisecond) // the new certificates arrive
		}
		s.Drop(leaked)
		if v, err := leaked.Keep.Get(context.Background(), key); err == nil || errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("the node with the old secret reads %q, error %v", v, err)
		}
		harness.Eventually(t, "the others go on without it", func() bool {
			return slices.ContainsFunc(others[0].Members(), func(m cluster.Member) bool { return m.Name == leaked.Name() && m.State == "dead" })
		})
		if v, err := others[1].Keep.Get(context.Background(), key); err != nil || string(v) != "secret" {
			t.Errorf("another node reads %q, error %v", v, err)
		}
		s.Closing.Go(func() { _ = leaked.Close() })
	})
}

// A node that was forgotten when the secret changed is refused for as long as it runs. The
// others log that once.
func TestSimLogForgottenSecret(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Secret = testsecret.New()
		var log harness.NodeLog
		first := s.StartOn(s.Host(), "first", nil, func(c *cluster.Config) { c.Logger = log.Logger() })
		s.Use(first)
		harness.WaitActive(t, first.Node)
		for i := range 2 {
			forgotten := s.StartOn(s.Host(), fmt.Sprint("forgotten", i), s.Addrs(), harness.WithSecret(harness.TestSecret))
			defer func() { _ = forgotten.Close() }()
		}
		time.Sleep(50 * time.Minute)
		if got := log.Next(); strings.Count(got, "refused a stranger: it has another secret from=127.1.") != 2 || strings.Count(got, "\n") != 3 {
			t.Errorf("it logs\n%s", got)
		}
	})
}
