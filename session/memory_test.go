package session

import (
	"context"
	"fmt"
	"runtime"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/slow"
)

func nodeWith(t *testing.T, memory int64) (*cluster.Node, *Cluster) {
	t.Helper()
	nodes := clustertest.Start(t, 1, func(c *cluster.Config) { c.Memory = memory })
	return nodes[0], open(t, nodes, Options{})[0]
}

func customer(i int) CachedSession {
	return CachedSession{Token: fmt.Sprintf("%064x", i), AuthenticationStrategy: "native", User: &CachedSessionUser{
		Identifier: fmt.Sprintf("customer%d@example.com", i), Verified: true,
		ChannelPermissions: []ChannelPermissions{{Token: "default-token", Code: "__default_channel__", Permissions: []string{"Authenticated"}}},
	}}
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the second empties the pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestSessionsThatWereReadStayWithinMemory(t *testing.T) {
	slow.Test(t)
	const budget = 16 << 20
	ctx := context.Background()
	_, c := nodeWith(t, budget)
	before := liveHeap()
	for i := range 20_000 { // their bytes fit into the budget, and their decoded forms do not
		s := customer(i)
		if err := c.Store(ctx, s); err != nil {
			t.Fatal(err)
		}
		mustFind(t, c, s.Token)
	}
	live, stats := liveHeap()-before, c.c.Stats()
	t.Logf("%.2f times the budget", float64(live)/budget)
	if live > budget*5/4 || stats.Entries != 20_000 {
		t.Errorf("%d of 20,000 sessions take %d bytes of heap, with a budget of %d", stats.Entries, live, budget)
	}
}

func TestPagesLeaveIdleSessions(t *testing.T) {
	ctx := context.Background()
	node, c := nodeWith(t, 32<<20)
	for i := range 2000 {
		if err := c.Store(ctx, customer(i)); err != nil {
			t.Fatal(err)
		}
	}
	pages, err := cluster.NewCache(node, "pages", cluster.Options[[]byte]{})
	for i := 0; i < 2000 && err == nil; i++ {
		err = pages.Set(ctx, fmt.Sprint(i), make([]byte, 50_000))
	}
	if got := c.c.Stats().Entries; err != nil || got != 2000 {
		t.Errorf("%d of 2,000 sessions are left after 100 MB of pages: %v", got, err)
	}
}
