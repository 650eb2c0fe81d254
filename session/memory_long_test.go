//go:build long

package session

import (
	"context"
	"fmt"
	"testing"

	"github.com/peercache/peercache/cluster"
)

func TestSessionsThatWereReadStayWithinMemory(t *testing.T) {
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
