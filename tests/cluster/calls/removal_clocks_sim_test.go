//go:build long

package calls

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// removeAfterSets lets one node set each of 60 keys, and another one fail to remove it 20 ms later.
func removeAfterSets(s *harness.Simulation, setter, remover *cluster.Node, call string) {
	var prices priceList
	prices.changed.Store(true)
	ctx, name := s.T.Context(), call+" on "+remover.Name()
	caches := harness.OpenEach(s.T, []*cluster.Node{setter, remover}, name, prices.options())
	keys, stayed := numberedKeys(60), 0
	if call != "Delete" { // each call lists all keys
		keys = keys[:6]
	}
	for _, key := range keys {
		if err := caches[0].Set(ctx, key, "old"); err != nil {
			s.T.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
		_ = removers()[call](endedContext(), caches[1], []string{key})
		for caches[1].Stats().RemovalsPending > 0 {
			time.Sleep(time.Millisecond)
		}
		if v, _ := caches[0].Get(ctx, key); v != "new" {
			stayed++
		}
	}
	if stayed > 0 {
		s.Errorf("%s: %d of %d old values have stayed", name, stayed, len(keys))
	}
}

func joinClient(s *harness.Simulation) *harness.SimNode {
	client := s.StartOn(s.Host(), "client", s.Addrs(), func(c *cluster.Config) { c.Client = true })
	<-harness.Joined(client.Node)
	return client
}

func TestSimRemovalJustAfterADeparture(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), removalJustAfterADeparture)
}

// With the fence, a departure moves the versions ahead of the clock.
func removalJustAfterADeparture(s *harness.Simulation) {
	s.Change = func(c *cluster.Config) { c.Fence = 2 }
	nodes := s.Cluster(3)
	client := joinClient(s)
	defer client.Close()
	for _, remover := range []*harness.SimNode{nodes[1], client} {
		s.Leave(s.Join("before-" + remover.Name()))
		for call := range removers() {
			removeAfterSets(s, nodes[0].Node, remover.Node, call)
		}
	}
}

func TestSimRemovalThatMissesADeparture(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), removalMissesADeparture)
}

// The caller is cut off until the clock has caught up with the versions.
func removalMissesADeparture(s *harness.Simulation) {
	s.Change = func(c *cluster.Config) { c.Fence = 2 }
	nodes := s.Cluster(3)
	client := startCutOffClient(s, nodes)
	defer client.Close()
	var prices priceList
	prices.changed.Store(true)
	ctx := s.T.Context()
	caches := harness.OpenEach(s.T, []*cluster.Node{nodes[0].Node, client.Node}, "prices", prices.options())
	set := func(key, value string) {
		if err := caches[0].Set(ctx, key, value); err != nil {
			s.T.Fatal(err)
		}
	}
	s.Leave(nodes[2])
	set("before", "old")
	_ = coreOf(caches[1]).Delete(endedContext(), "before", "after")
	time.Sleep(5 * time.Second)
	set("after", "explicit")
	s.Net.Heal()
	awaitRemovals(s.T, caches[1])
	for key, want := range map[string]string{"before": "new", "after": "explicit"} {
		if v, err := caches[0].Get(ctx, key); v != want {
			s.Errorf("the key %q has %q, %v, want %q", key, v, err, want)
		}
	}
}

func TestSimRemovalBesideAFastClock(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), removalBesideAFastClock)
}

// The owner's clock is 300 ms ahead, and a pause delays the retry for longer than that.
func removalBesideAFastClock(s *harness.Simulation) {
	s.Change = harness.Backups(0) // so nobody hears of the owner's versions
	fast := s.JoinWith(s.Host(), "fast", func(c *cluster.Config) {
		wall := harness.Env(c).Wall
		harness.Env(c).Wall = func() time.Time { return wall().Add(300 * time.Millisecond) }
	})
	member, client := s.Join("member"), joinClient(s)
	defer client.Close()
	for _, remover := range []*harness.SimNode{member, client} {
		var prices priceList
		prices.changed.Store(true)
		ctx, name := s.T.Context(), remover.Name()
		caches := harness.OpenEach(s.T, []*cluster.Node{fast.Node, remover.Node}, name, prices.options())
		key := s.OwnedBy(fast, name, 1)[0]
		time.Sleep(3 * time.Second)
		if err := caches[0].Set(ctx, key, "old"); err != nil {
			s.T.Fatal(err)
		}
		fast.Freeze()
		time.Sleep(20 * time.Millisecond)
		_ = coreOf(caches[1]).Delete(endedContext(), key)
		time.Sleep(600 * time.Millisecond)
		fast.Thaw()
		awaitRemovals(s.T, caches[1])
		if v, err := caches[0].Get(ctx, key); v != "new" {
			s.Errorf("after the retry of the %s, the key has %q, %v", name, v, err)
		}
	}
}

func TestSimRemovalOfAValueFromTheFuture(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), removalOfAValueFromTheFuture)
}

// The owner's clock gets ahead just before the Set, so nobody has heard of that.
func removalOfAValueFromTheFuture(s *harness.Simulation) {
	s.Change = harness.Backups(0)
	owner := s.Join("owner")
	var prices priceList
	prices.changed.Store(true)
	caches := harness.OpenEach(s.T, []*cluster.Node{owner.Node, s.Join("member").Node}, "prices", prices.options())
	ctx, key := s.T.Context(), s.OwnedBy(owner, "prices", 1)[0]
	time.Sleep(6 * time.Second)
	harness.Drift(owner.Host, owner.Node, time.Minute)
	if err := caches[0].Set(ctx, key, "old"); err != nil {
		s.T.Fatal(err)
	}
	_ = coreOf(caches[1]).Delete(endedContext(), key)
	awaitRemovals(s.T, caches[1])
	if v, err := caches[0].Get(ctx, key); v != "new" {
		s.Errorf("the key has %q, %v", v, err)
	}
}
