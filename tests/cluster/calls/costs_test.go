//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// traffic is what all nodes have sent each other so far, by kind.
func traffic(nodes []*cluster.Node) map[string]uint64 {
	sum := make(map[string]uint64)
	for _, n := range nodes {
		s := n.Stats()
		for k, c := range s.Messages {
			sum[k] += c
		}
		for k, c := range s.Requests {
			sum[k] += c
		}
	}
	return sum
}

// The costs that the protocol promises, in requests and messages between nodes.
func TestCosts(t *testing.T) {
	for _, backups := range []int{0, 1, 2} {
		t.Run(fmt.Sprint(backups, " backups"), func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) { costs(t, uint64(backups)) })
		})
	}
}

func costs(t testing.TB, backups uint64) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 5, func(c *cluster.Config) {
		c.NearTTL = 2 * time.Second
		if c.Backups = int(backups); backups == 0 {
			c.Backups = -1
		}
	})
	// copied adds what brings a write to the backups.
	copied := func(want map[string]uint64) map[string]uint64 {
		if want == nil {
			want = make(map[string]uint64)
		}
		want["replicate"], want["replicated"], want["validate"] = backups, backups, backups
		return want
	}
	caches := harness.OpenAll(t, nodes, "c")
	key := "the key"
	// The owner comes first, and the backups last, because their reads send nothing.
	where := nodes[0].Where("c", key)
	rank := func(i int) int {
		if nodes[i].Name() == where.Owner {
			return -2
		}
		return slices.Index(where.Backups, nodes[i].Name())
	}
	order := []int{0, 1, 2, 3, 4}
	slices.SortFunc(order, func(a, b int) int { return rank(a) - rank(b) })
	other := func(i int) *cluster.Cache[[]byte] { return caches[order[i]] }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	get := func(c *cluster.Cache[[]byte]) {
		t.Helper()
		_, err := c.Get(ctx, key)
		must(err)
	}
	// Until the leases of the last owner must have ended a write asks everybody.
	harness.Eventually(t, "writes ask holders only", func() bool {
		before := traffic(nodes)["revoke"]
		must(other(0).Set(ctx, key, []byte("v")))
		return traffic(nodes)["revoke"] == before
	})
	for _, c := range []struct {
		name string
		do   func()
		want map[string]uint64
	}{
		{"a Set at the owner", func() { must(other(0).Set(ctx, key, []byte("v"))) }, copied(nil)},
		{"a Set elsewhere", func() { must(other(1).Set(ctx, key, []byte("v"))) }, copied(map[string]uint64{"set": 1})},
		{"a hit at the owner", func() { get(other(0)) }, nil},
		{"a first Get elsewhere", func() { get(other(1)) }, map[string]uint64{"get": 1}},
		{"a near hit", func() { get(other(1)) }, nil},
		{"another node's first Get", func() { get(other(2)) }, map[string]uint64{"get": 1}},
		{"a Set with two holders", func() { must(other(4).Set(ctx, key, []byte("w"))) }, copied(map[string]uint64{"set": 1, "revoke": 2, "revoked": 2})},
		{"a Delete at the owner", func() { must(other(0).Delete(ctx, key)) }, copied(nil)},
		{"a Delete elsewhere", func() { must(other(1).Delete(ctx, key)) }, copied(map[string]uint64{"delete": 1})},
		{"a Set and a Get", func() { must(other(0).Set(ctx, key, []byte("v"))); get(other(1)) }, copied(map[string]uint64{"get": 1})},
		{"a Delete with a holder", func() { must(other(2).Delete(ctx, key)) }, copied(map[string]uint64{"delete": 1, "revoke": 1, "revoked": 1})},
		{"a miss", func() {
			if _, err := other(2).Get(ctx, key); !errors.Is(err, cluster.ErrNotFound) {
				t.Fatal(err)
			}
		}, map[string]uint64{"get": 1}},
		// In the first minute of a node with Join nothing is forgotten (missing.go; TestSimGrowth counts later).
		{"a Clear", func() { must(caches[1].Clear(ctx)) }, map[string]uint64{"clear": 4, "cleared": 4}},
	} {
		before := traffic(nodes)
		c.do()
		after := traffic(nodes)
		for k := range c.want {
			after[k] += 0 // also what was never sent
		}
		for k, n := range after {
			if got := n - before[k]; got != c.want[k] {
				t.Errorf("%s sent %d times %q, not %d", c.name, got, k, c.want[k])
			}
		}
	}
}

// When a Delete has returned nil, no node finds the entry.
func TestDeletedIsGoneEverywhere(t *testing.T) { harness.Virtual(t, testDeletedIsGoneEverywhere) }

func testDeletedIsGoneEverywhere(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 3, nil)
	caches := harness.OpenAll(t, nodes, "c")
	rounds := 10000
	if !slow.IsLong() {
		rounds = 500
	}
	for i := range rounds {
		key := fmt.Sprint("session", i%100)
		if err := caches[i%3].Set(ctx, key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		for _, c := range caches { // everybody has a copy now
			if _, err := c.Get(ctx, key); err != nil {
				t.Fatal(err)
			}
		}
		if err := caches[(i/3)%3].Delete(ctx, key); err != nil {
			t.Fatal(err)
		}
		for j, c := range caches {
			if v, err := c.Get(ctx, key); !errors.Is(err, cluster.ErrNotFound) {
				t.Fatalf("round %d: n%d still has %s: %q, %v", i, j+1, key, v, err)
			}
		}
	}
}
