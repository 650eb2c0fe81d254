//go:build long

package calls

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// drawsOf returns how often LocalToken draws if no key will do.
func drawsOf(t testing.TB, n *cluster.Node) (draws int) {
	t.Helper()
	foreign := "none"
	for i := 0; n.Where("tokens", foreign).Owner == n.Name() && i < 1000; i++ {
		foreign = fmt.Sprint(i)
	}
	token := harness.OpenBytes(t, n, "tokens").LocalToken(func() (string, string) {
		draws++
		return fmt.Sprint(draws), foreign
	})
	if token != fmt.Sprint(draws) {
		t.Errorf("the token is %q after %d draws, and not the last one", token, draws)
	}
	return draws
}

func TestLocalTokenGoesByTheKey(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		for _, n := range harness.StartNodes(t, 3, nil) {
			c, next := harness.OpenBytes(t, n, "tokens"), 0
			for range 50 {
				token := c.LocalToken(func() (string, string) {
					next++
					return fmt.Sprint(next), fmt.Sprint("key of ", next)
				})
				if owner := n.Where("tokens", "key of "+token).Owner; owner != n.Name() {
					t.Errorf("%s has drawn a token of %s", n.Name(), owner)
				}
			}
			if draws := drawsOf(t, n); draws != 3*16 {
				t.Errorf("it gives up after %d draws", draws)
			}
		}
	})
}

func TestSimLocalTokenTakesAnyToken(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const memory = 8 << 20
		s.Change = func(c *cluster.Config) { c.Memory, c.MaxValue = memory, 64<<10 }
		nodes, ctx := s.Cluster(3), context.Background()
		want := func(what string, n *cluster.Node, draws bool) {
			if got := drawsOf(t, n); (got > 1) != draws {
				t.Errorf("%s draws %d times", what, got)
			}
		}

		client := s.StartOn(s.Host(), "client", s.Addrs(), func(c *cluster.Config) { c.Client = true })
		defer client.Close()
		want("a client", client.Node, false)

		host := s.Host()
		joiner, err := harness.Begin(ctx, s.Config("joiner", host, host.Process(), s.Addrs()))
		if err != nil {
			t.Fatal(err)
		}
		want("a node that joins", joiner, false)
		<-harness.Joined(joiner)
		want("a node that has joined", joiner, true)
		left := make(chan error)
		go func() { left <- joiner.Leave(ctx) }()
		synctest.Wait()
		want("a node that leaves", joiner, false)
		if err := <-left; err != nil {
			t.Error(err)
		}
		want("a node that has left", joiner, false)

		n := nodes[0]
		c, keys := harness.OpenBytes(t, n.Node, "fill"), s.OwnedBy(n, "fill", 200)
		for _, key := range keys {
			bytes := n.Stats().Store.Bytes
			want(fmt.Sprint("a node with ", bytes, " bytes"), n.Node, bytes <= memory/2)
			if err := c.Set(ctx, key, make([]byte, 30<<10)); err != nil {
				t.Fatal(err)
			}
		}
		want("a node that is over half full", n.Node, false)
		if err := c.Delete(ctx, keys...); err != nil {
			t.Fatal(err)
		}
		want("a node that has room again", n.Node, true)
	})
}
