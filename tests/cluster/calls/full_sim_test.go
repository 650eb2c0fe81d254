//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

const (
	itemBytes    = 2000
	itemsPerNode = 400 // that fit into its memory
	hotItems     = 40  // they fit into an eighth of that
)

// catalogue is a cluster with a cache of loaded items.
type catalogue struct {
	*harness.Simulation
	nodes  []*cluster.Node
	items  []*cluster.Cache[string]
	random *rand.Rand
}

func newCatalogue(s *harness.Simulation, nodes int, nearTTL time.Duration, changes ...func(*cluster.Config)) *catalogue {
	s.Change = func(c *cluster.Config) {
		for _, change := range changes {
			change(c)
		}
		c.Memory, c.MaxValue, c.NearTTL = itemsPerNode*(itemBytes+cache.Overhead+16), 4<<10, nearTTL
	}
	c := &catalogue{Simulation: s, nodes: harness.OnlyNodes(s.Cluster(nodes)), random: rand.New(rand.NewPCG(1, 1))}
	c.items = harness.OpenEach(s.T, c.nodes, "items", loadingItems())
	time.Sleep(6 * time.Second) // the leases of earlier owners end
	return c
}

func loadingItems() cluster.Options[string] {
	return cluster.Options[string]{Load: func(context.Context, string) (string, error) { return strings.Repeat("x", itemBytes), nil }}
}

// room returns for how many items the cluster has room, with their backups.
func (c *catalogue) room() int {
	return len(c.nodes) * itemsPerNode / (1 + c.nodes[0].Stats().BackupsWanted)
}

// read lets the nodes take turns to read count items.
func (c *catalogue) read(count int, item func(i int) int) {
	for i := range count {
		if _, err := c.items[i%len(c.items)].Get(c.T.Context(), fmt.Sprint("item", item(i))); err != nil {
			c.T.Fatal(err)
		}
		time.Sleep(200 * time.Microsecond)
	}
}

// fill reads each item once.
func (c *catalogue) fill(items int) {
	c.read(items, func(i int) int { return i })
	time.Sleep(2 * time.Second)
}

// skewed returns a choice among items, in which 19 of 20 reads go to the hot ones.
func (c *catalogue) skewed(items int) func(int) int {
	return func(int) int {
		if harness.OneIn(c.random, 20) {
			return c.random.IntN(items)
		}
		return c.random.IntN(hotItems)
	}
}

// measure returns the percentage of hits that cross the network, and the loads, after as many reads for a start.
func (c *catalogue) measure(count int, item func(int) int) (remotePercent float64, loads int) {
	sum := func() (hits, remote, loads uint64) {
		for _, items := range c.items {
			st := items.Stats()
			hits += st.HitsOwned + st.HitsNear + st.HitsPeer
			remote += st.HitsPeer
			loads += st.Loads
		}
		return hits, remote, loads
	}
	c.read(count, item)
	hitsBefore, remoteBefore, loadsBefore := sum()
	c.read(count, item)
	hits, remote, loadsAfter := sum()
	return 100 * float64(remote-remoteBefore) / float64(hits-hitsBefore), int(loadsAfter - loadsBefore)
}

func TestSimFullCacheKeepsHotKeysLocal(t *testing.T) {
	const reads = 8000
	run := func(nearTTL time.Duration) (remotePercent float64, loads int) {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			c := newCatalogue(s, 6, nearTTL)
			items := c.room() * 5 / 2 // more than fits without backups
			c.fill(items)
			remotePercent, loads = c.measure(reads, c.skewed(items))
			for _, n := range c.nodes {
				if m := n.Stats().Store; m.Near.Bytes > m.Budget/8 || m.Bytes > m.Budget {
					s.Errorf("near copies take %d of %d bytes, and all entries %d", m.Near.Bytes, m.Budget, m.Bytes)
				}
			}
		})
		return remotePercent, loads
	}
	remote, loads := run(0)
	remoteWithout, loadsWithout := run(-1)
	t.Logf("%.1f %% of the hits are remote, with %d loads; without near copies %.1f %%, with %d", remote, loads, remoteWithout, loadsWithout)
	if remote > 4 || remoteWithout < 60 || loads > 2*loadsWithout {
		t.Error("want at most 4 % instead of five sixths, for at most twice the loads")
	}
}

func TestSimHotCopiesDisplaceOnlyLoadedValues(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), hotCopiesDisplaceOnlyLoadedValues)
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) { displaceWithBackups(s, 1) })
}

// Without backups, which would go first, the copies must displace what the node owns.
func hotCopiesDisplaceOnlyLoadedValues(s *harness.Simulation) { displaceWithBackups(s, 0) }

// Everything just fits. The oldest entries, which nobody reads, are those that must stay.
func displaceWithBackups(s *harness.Simulation, backups int) {
	c := newCatalogue(s, 4, 0, harness.Backups(backups))
	ctx, each, value := s.T.Context(), c.room()/10, strings.Repeat("s", itemBytes)
	open := func(name string, change func(*cluster.Options[string])) *cluster.Cache[string] {
		o := loadingItems()
		change(&o)
		return harness.OpenEach(s.T, c.nodes, name, o)[0]
	}
	sessions := open("sessions", func(o *cluster.Options[string]) { o.Load = nil })
	reserved := open("reserved", func(o *cluster.Options[string]) { o.Reserve = 0.01 })
	keeping := open("keeping", func(o *cluster.Options[string]) { o.KeepDeleted = time.Minute })
	for _, key := range numberedKeys(each) {
		_, errReserved := reserved.Get(ctx, key)
		_, errKeeping := keeping.Get(ctx, key)
		if err := errors.Join(errReserved, errKeeping, sessions.Set(ctx, key, value), c.items[0].Set(ctx, "set "+key, value)); err != nil {
			s.T.Fatal(err)
		}
	}
	items := c.room()*92/100 - 4*each
	c.fill(items)
	remote, _ := c.measure(4000, c.skewed(items))
	var displaced uint64
	for _, n := range c.nodes {
		for name, st := range n.Stats().Caches {
			if name == "items" {
				displaced += st.Evictions
			} else if st.Evictions > 0 {
				s.Errorf("%s has evicted %d entries of the cache %s", n.Name(), st.Evictions, name)
			}
		}
	}
	if remote > 5 || displaced == 0 {
		s.Errorf("%.1f %% of the hits are remote, and %d items were displaced", remote, displaced)
	}
	for _, key := range numberedKeys(each) {
		if got, err := c.items[0].Get(ctx, "set "+key); got != value {
			s.Errorf("a value that was set is gone: %v", err)
			return
		}
	}
}
