//go:build long

package node_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
)

// takeForDead drops a member that gossip reports dead.
func takeForDead(n *cluster.Node, id protocol.Member) {
	node.Of(n).Inside().Members.Update(func(r *roster.Roster, now time.Duration) {
		r.Detector.Suspected(id)
		r.Verified(now, id, false)
		leaseEnd := now + cluster.DefaultFailover
		r.Beat(leaseEnd, time.Hour, true, func(m protocol.Member) bool { return m != id })
	})
}

// falseAlarm lets a take b for dead while b lives, write to b's slots, and find out that b
// lives. b never takes a for dead. After that both must have what a wrote.
func falseAlarm(t testing.TB, a, b *cluster.Node, round string, meanwhile func()) {
	t.Helper()
	ctx := context.Background()
	caches := harness.OpenAll(t, []*cluster.Node{a, b}, "c")
	takeForDead(a, node.Of(b).Inside().ID)
	harness.Eventually(t, "a serves all", func() bool { return node.Of(a).Inside().Slots.Served() == cache.Slots })
	for i := range 200 {
		if err := caches[0].Set(ctx, fmt.Sprint("k", i), []byte(round)); err != nil {
			t.Fatal(err)
		}
	}
	if meanwhile != nil {
		meanwhile()
	}
	node.Of(a).Inside().Members.Heard(roster.FromGossip, node.Of(b).Inside().Members.Self())
	harness.WaitAgreed(t, a, b)
	wrong := 0
	for i := range 200 {
		for _, c := range caches {
			if v, err := c.Get(ctx, fmt.Sprint("k", i)); err != nil || string(v) != round {
				if wrong++; wrong <= 3 {
					t.Logf("k%d reads %q, error %v", i, v, err)
				}
			}
		}
	}
	if wrong > 0 {
		t.Errorf("after the %s alarm %d of 400 reads are stale or find nothing", round, wrong)
	}
	harness.Eventually(t, "a has freed what b serves", func() bool { return node.Of(a).Inside().Slots.Lost() == 0 })
}

// Members take all slots anew each time that one of them was wrongly taken for dead.
func TestFalseAlarms(t *testing.T) { harness.Virtual(t, testFalseAlarms) }

func testFalseAlarms(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.NearTTL = -1 })
	for _, round := range []string{"first", "second", "third"} {
		falseAlarm(t, nodes[0], nodes[1], round, nil)
	}
}

// They do so however long ago that was.
func TestLongFalseAlarm(t *testing.T) { harness.Virtual(t, testLongFalseAlarm) }

func testLongFalseAlarm(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.NearTTL = -1 })
	falseAlarm(t, nodes[0], nodes[1], "first", func() {
		node.Of(nodes[0]).Inside().Members.Update(func(r *roster.Roster, now time.Duration) { r.Tick(now+24*time.Hour, false) })
	})
}
