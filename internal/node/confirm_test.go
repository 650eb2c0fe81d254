//go:build long

package node_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A node whose process ends is out of every table at once, and its keys are served again. That
// is long before gossip notices. Close looks the same: the port refuses connections.
func TestCrashIsNoticedAtOnce(t *testing.T) { harness.Virtual(t, testCrashIsNoticedAtOnce) }

func testCrashIsNoticedAtOnce(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 5, nil)
	caches := harness.OpenAll(t, nodes, "c")
	victim, rest := nodes[4], nodes[:4]
	var keys []string
	for i := 0; len(keys) < 50; i++ {
		if key := fmt.Sprint("k", i); victim.Where("c", key).Serving {
			keys = append(keys, key)
		}
	}
	begin := time.Now()
	t.Procs[victim.Name()].Kill()
	for _, n := range rest {
		harness.Eventually(t, "it is dropped", func() bool {
			return node.Of(n).Inside().Peers.Get(node.Of(victim).Inside().ID) == nil
		})
	}
	dropped := time.Since(begin)
	if dropped > 200*time.Millisecond {
		t.Errorf("it is dropped after %v, so gossip has noticed it first", dropped)
	}
	for i, key := range keys {
		if err := caches[i%4].Set(context.Background(), key, []byte("v")); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("dropped after %v, its keys are served again after %v", dropped, time.Since(begin))
	harness.WaitAgreed(t, rest...)
}

// A member that was taken out and is back gets no answer to its pings until it has acted upon
// that.
func TestAnswersAfterADrop(t *testing.T) { harness.Virtual(t, testAnswersAfterADrop) }

func testAnswersAfterADrop(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Fence = 1 })
	a, b := nodes[0], nodes[1]
	upholds := func(drops uint64) bool {
		_, ok := node.Of(a).Inside().Pinger.ConfirmVersion(node.Of(b).Inside().ID, codec.Ping{Drops: drops})
		return ok
	}
	if !upholds(0) || upholds(1) {
		t.Error("a member that was never taken out is answered")
	}
	takeForDead(a, node.Of(b).Inside().ID)
	if upholds(0) || upholds(1) {
		t.Error("a member that is not in the table is answered")
	}
	node.Of(a).Inside().Members.Heard(roster.FromGossip, node.Of(b).Inside().Members.Self())
	harness.WaitAgreed(t, a, b)
	if upholds(0) || !upholds(1) {
		t.Error("a member that is back is answered before it knows that it was dropped")
	}
	drops := members.Query(node.Of(b).Inside().Members, func(r *roster.Roster) uint64 { drops, _ := r.Members.Admitted(node.Of(a).Inside().ID); return drops })
	if drops != 1 {
		t.Errorf("it knows of %d times", drops)
	}
}

// A node has confirmed a version to a member. Its clock passes that version when it takes the
// member out, and when it leaves itself. From then on it confirms no higher one.
func TestConfirmedVersions(t *testing.T) { harness.Virtual(t, testConfirmedVersions) }

func testConfirmedVersions(t *harness.Bubble) {
	for _, leaves := range []bool{false, true} {
		nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Fence = 2 })
		a, b := nodes[0], nodes[1]
		far := hlc.At(time.Now()) + 1<<40
		if got, ok := node.Of(a).Inside().Pinger.ConfirmVersion(node.Of(b).Inside().ID, codec.Ping{UpTo: far}); got != far || !ok {
			t.Fatalf("%d is confirmed, %v", got, ok)
		}
		if node.Of(a).Inside().Clock.Now() >= far {
			t.Error("the clock is moved on by what is only confirmed")
		}
		if leaves {
			node.Of(a).Inside().Steps.Advance(roster.Leaving)
		} else {
			takeForDead(a, node.Of(b).Inside().ID)
		}
		if node.Of(a).Inside().Clock.Now() < far {
			t.Errorf("leaving itself: %v; the clock is not moved on", leaves)
		}
		if got, ok := node.Of(a).Inside().Pinger.ConfirmVersion(node.Of(b).Inside().ID, codec.Ping{UpTo: far + 9}); got > far || ok != leaves {
			t.Errorf("leaving itself: %v; %d is confirmed after that, %v", leaves, got, ok)
		}
	}
}
