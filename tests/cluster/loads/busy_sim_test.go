//go:build long

package loads

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

const (
	// ownerTimeout is how long a reader with a loader waits for any owner.
	ownerTimeout = 250 * time.Millisecond
	// untilOverdue is how long an owner may be silent before a reader gives up on it.
	untilOverdue = 750 * time.Millisecond
	// untilDropped is how long an owner that hears nothing of a reader keeps sending it heartbeats.
	untilDropped = 2400 * time.Millisecond
)

// gallery is three replicas with a shared cache of images, and one of logins.
type gallery struct {
	*harness.Simulation
	nodes  []*harness.SimNode
	images []*cluster.Cache[[]byte]
	size   int
	takes  time.Duration
	loads  atomic.Int64
}

func newGallery(s *harness.Simulation, size int, takes time.Duration) *gallery {
	s.Near = -1 // so that each visitor needs the network
	s.Change = func(c *cluster.Config) { c.Backups, c.Memory, c.MaxValue = 1, cluster.DefaultMemory, 4<<20 }
	g := &gallery{Simulation: s, nodes: s.Cluster(3), size: size, takes: takes}
	s.BackedUp(1)
	harness.BackupsRead(s.T, harness.OnlyNodes(g.nodes)...)
	g.images = harness.OpenEach(s.T, harness.OnlyNodes(g.nodes), "images", cluster.Options[[]byte]{Load: g.load})
	return g
}

func (g *gallery) load(_ context.Context, key string) ([]byte, error) {
	g.loads.Add(1)
	time.Sleep(g.takes)
	image := make([]byte, g.size)
	copy(image, key+".")
	return image, nil
}

func (g *gallery) narrow(megabits int, nodes ...*harness.SimNode) {
	for _, n := range nodes {
		g.Net.SetUplink(n.Host.Name(), simnet.Uplink{Bandwidth: megabits * 1e6 / 8, Queue: 20 * time.Millisecond})
	}
}

func (g *gallery) check(key string, image []byte, err error) {
	if len(image) != g.size || !bytes.HasPrefix(image, []byte(key+".")) {
		g.Errorf("%s has %d bytes: %v", key, len(image), err)
	}
}

// A viewer reads the images of a page at one replica.
type viewer func(g *gallery, c *cluster.Cache[[]byte], page []string)

func withGet(g *gallery, c *cluster.Cache[[]byte], page []string) {
	inParallel(page, func(key string) {
		image, err := c.Get(context.Background(), key)
		g.check(key, image, err)
	})
}

func withGetOrLoad(g *gallery, c *cluster.Cache[[]byte], page []string) {
	inParallel(page, func(key string) {
		image, err := c.GetOrLoad(context.Background(), key, func(ctx context.Context) ([]byte, error) { return g.load(ctx, key) })
		g.check(key, image, err)
	})
}

func withGetMany(g *gallery, c *cluster.Cache[[]byte], page []string) {
	images, err := c.GetMany(context.Background(), page)
	for _, key := range page {
		g.check(key, images[key], err)
	}
}

func inParallel[T any](list []T, f func(T)) {
	var all sync.WaitGroup
	for _, item := range list {
		all.Go(func() { f(item) })
	}
	all.Wait()
}

func pageOf(count int) (page []string) {
	for i := range count {
		page = append(page, fmt.Sprint("image", i))
	}
	return page
}

// visit shows a page on all replicas at once, and returns the number of loads.
func (g *gallery) visit(view viewer, page []string) int {
	begun, before := time.Now(), g.loads.Load()
	inParallel(g.images, func(c *cluster.Cache[[]byte]) { view(g, c, page) })
	loads := int(g.loads.Load() - before)
	g.T.Logf("%d keys took %d loads and %v", len(page), loads, time.Since(begun))
	return loads
}

// loginsBeside writes small values on all replicas while f runs. None may fail.
func (g *gallery) loginsBeside(f func()) {
	var logins sync.WaitGroup
	var over atomic.Bool
	logins.Go(func() {
		for i := 0; !over.Load(); i++ {
			logins.Go(func() {
				if err := g.nodes[i%len(g.nodes)].C.Set(context.Background(), fmt.Sprint("login", i), make([]byte, 400)); err != nil {
					g.Errorf("login %d: %v", i, err)
				}
			})
			time.Sleep(5 * time.Millisecond)
		}
	})
	f()
	over.Store(true)
	logins.Wait()
}

// keysAwayFrom returns images that one replica owns, and of which another has no backup.
func (g *gallery) keysAwayFrom(reader, owner *harness.SimNode, count int) (keys []string) {
	for i := 0; len(keys) < count; i++ {
		key := fmt.Sprint("image", i)
		if w := owner.Where("images", key); w.Owner == owner.Name() && w.Backups[0] != reader.Name() {
			keys = append(keys, key)
		}
	}
	return keys
}

func TestSimBurstLoadsEachValueOnce(t *testing.T) {
	for _, c := range []struct {
		name                  string
		view                  viewer
		count, size, megabits int
	}{
		{"Get on narrow links", withGet, 30, 300_000, 40},
		{"GetMany on narrow links", withGetMany, 80, 150_000, 40},
		{"GetOrLoad on narrow links", withGetOrLoad, 30, 300_000, 40},
		{"more than a connection queues", withGet, 36, 3_000_000, 10_000},
		{"more than a connection queues, with GetMany", withGetMany, 36, 3_000_000, 10_000},
		{"more than an owner has room for", withGet, 200, 900_000, 1000},
	} {
		t.Run(c.name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				g := newGallery(s, c.size, 100*time.Millisecond)
				g.narrow(c.megabits, g.nodes...)
				g.loginsBeside(func() {
					if loads := g.visit(c.view, pageOf(c.count)); loads > c.count+c.count/20 {
						s.Errorf("the first visitor has caused %d loads of %d keys", loads, c.count)
					}
					if loads := g.visit(c.view, pageOf(c.count)); loads > 0 {
						s.Errorf("the next visitor has caused %d loads", loads)
					}
				})
			})
		})
	}
}

// The values take two seconds to arrive. How long a reader waits for them depends on what else it could do.
func TestSimReaderWaitsAsLongAsALoadIsWorth(t *testing.T) {
	const count, size = 5, 500_000
	for _, c := range []struct {
		name            string
		takes, deadline time.Duration
		hasLoaded       bool
		waits           time.Duration // at most
		loads           int64         // at most
	}{
		{"a cheap query", time.Millisecond, time.Hour, true, ownerTimeout, count},
		{"a cheap query that the reader has never run", time.Millisecond, time.Hour, false, 3 * time.Second, 0},
		{"a query of 10 ms", 10 * time.Millisecond, time.Hour, true, 500 * time.Millisecond, count},
		{"a costly query", 100 * time.Millisecond, time.Hour, true, 3 * time.Second, 0},
		{"a costly query that the reader has never run", 100 * time.Millisecond, time.Hour, false, 3 * time.Second, 0},
		{"a costly query with a deadline", 100 * time.Millisecond, 2 * time.Second, true, 1300 * time.Millisecond, count},
		{"a deadline, and a query that the reader has never run", 100 * time.Millisecond, 2 * time.Second, false, 500 * time.Millisecond, count},
	} {
		t.Run(c.name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				g := newGallery(s, size, c.takes)
				page := g.keysAwayFrom(g.nodes[1], g.nodes[0], count)
				withGet(g, g.images[0], page)
				if c.hasLoaded {
					withGet(g, g.images[1], []string{"another"})
				}
				g.narrow(10, g.nodes[0])
				g.narrow(1, g.nodes[2]) // the backup is of no help
				ctx, cancel := context.WithTimeout(context.Background(), c.deadline)
				defer cancel()
				begun, before := time.Now(), g.loads.Load()
				inParallel(page, func(key string) {
					image, err := g.images[1].Get(ctx, key)
					g.check(key, image, err)
				})
				took, loads := time.Since(begun), g.loads.Load()-before
				if took > c.waits+c.takes+harness.Slack || loads > c.loads {
					s.Errorf("the page took %v and %d loads", took, loads)
				}
			})
		})
	}
}

// A costly query waits until the owner is overdue, and a cheap one does not.
func TestSimReaderGivesUpOnASilentOwner(t *testing.T) {
	for _, fault := range []struct {
		name   string
		begin  func(g *gallery, owner, reader string)
		costly time.Duration // how long such a query waits
	}{
		{"starved", func(g *gallery, owner, reader string) {
			g.Net.SetLink(owner, reader, simnet.Link{Latency: 400 * time.Millisecond})
		}, 850 * time.Millisecond},
		{"requests are lost", func(g *gallery, owner, reader string) { g.Net.Cut(reader, owner, simnet.BlackHole) }, untilDropped},
		{"answers are lost", func(g *gallery, owner, reader string) { g.Net.Cut(owner, reader, simnet.BlackHole) }, untilOverdue},
	} {
		for takes, waits := range map[time.Duration]time.Duration{time.Millisecond: ownerTimeout, 100 * time.Millisecond: fault.costly} {
			t.Run(fmt.Sprint(fault.name, " ", takes), func(t *testing.T) {
				harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
					g := newGallery(s, 100_000, takes)
					keys := g.keysAwayFrom(g.nodes[1], g.nodes[0], 6)
					withGet(g, g.images[1], keys[:3])
					fault.begin(g, g.nodes[0].Host.Name(), g.nodes[1].Host.Name())
					begun := time.Now()
					withGet(g, g.images[1], keys[3:])
					if took := time.Since(begun); took > waits+takes+harness.Slack {
						s.Errorf("the page took %v", took)
					}
				})
			})
		}
	}
}

// A saturated owner may lack the processor time to send anything.
func TestSimReaderWaitsUntilTheOwnerIsOverdue(t *testing.T) {
	for _, c := range []struct {
		name         string
		pause, waits time.Duration
		loads        int64 // of two reads
	}{
		{"a short pause", 300 * time.Millisecond, 300 * time.Millisecond, 1},
		{"a long pause", 1200 * time.Millisecond, untilOverdue, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				g := newGallery(s, 1000, 100*time.Millisecond)
				owner, reader, other := g.nodes[0], g.nodes[1], g.nodes[2]
				page := g.keysAwayFrom(reader, owner, 1)
				withGet(g, g.images[1], g.keysAwayFrom(owner, other, 3))
				begun, before := time.Now(), g.loads.Load()
				owner.Freeze()
				var pause sync.WaitGroup
				pause.Go(func() {
					time.Sleep(c.pause)
					owner.Thaw()
				})
				withGet(g, g.images[1], page)
				took := time.Since(begun)
				pause.Wait()
				withGet(g, g.images[1], page)
				if loads := g.loads.Load() - before; loads != c.loads || took > c.waits+g.takes+harness.Slack {
					s.Errorf("the first read took %v, and both caused %d loads", took, loads)
				}
			})
		})
	}
}

// The owner has the values and sends them as fast as it can. It needs no backup for that.
func TestSimReaderWaitsForABusyOwnerWhoseBackupIsOverdue(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		g := newGallery(s, 1_000_000, 100*time.Millisecond)
		owner, reader, backup := g.nodes[0], g.nodes[1], g.nodes[2]
		page := g.keysAwayFrom(reader, owner, 30)
		withGet(g, g.images[0], page)
		withGet(g, g.images[1], []string{"another"})
		g.narrow(400, owner)
		backup.Freeze()
		defer backup.Thaw()
		time.Sleep(time.Second)
		before := g.loads.Load()
		withGet(g, g.images[1], page)
		if loads := g.loads.Load() - before; loads > 0 {
			s.Errorf("stored values took %d loads", loads)
		}
	})
}

// The readers of one replica share a request that waits for another replica's load. One has no time for the slow value.
func TestSimHurriedReaderLeavesAPatientOne(t *testing.T) {
	for _, deadline := range []time.Duration{time.Second, 750 * time.Millisecond} {
		t.Run(deadline.String(), func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				g := newGallery(s, 2_000_000, 100*time.Millisecond)
				key := g.keysAwayFrom(g.nodes[1], g.nodes[0], 1)[0]
				withGet(g, g.images[1], []string{"another"})
				g.narrow(10, g.nodes[0])
				var others sync.WaitGroup
				defer others.Wait()
				for _, c := range g.images[:2] {
					others.Go(func() { withGet(g, c, []string{key}) })
					time.Sleep(10 * time.Millisecond)
				}
				ctx, cancel := context.WithTimeout(context.Background(), deadline)
				defer cancel()
				image, err := g.images[1].Get(ctx, key)
				g.check(key, image, err)
			})
		})
	}
}

// A GetMany gets leases for its new keys at once, and runs its loader only when the slow values have arrived.
func TestSimGetManyKeepsItsLeasesWhileItWaits(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		g := newGallery(s, 500_000, 100*time.Millisecond)
		stored := g.keysAwayFrom(g.nodes[1], g.nodes[0], 5)
		withGet(g, g.images[0], stored)
		withGet(g, g.images[1], []string{"another"})
		g.narrow(10, g.nodes[0])
		g.narrow(1, g.nodes[2])
		fresh := g.keysAwayFrom(g.nodes[2], g.nodes[1], 3)
		before := g.loads.Load()
		withGetMany(g, g.images[1], append(stored, fresh...))
		withGet(g, g.images[1], fresh)
		if loads := g.loads.Load() - before; loads != int64(len(fresh)) {
			s.Errorf("%d new keys took %d loads", len(fresh), loads)
		}
	})
}

// A paused backup lets large values fill all the room that the owner has for writes.
func TestSimLargeSetsLeaveRoom(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		g := newGallery(s, 1000, time.Millisecond)
		owner, paused := g.nodes[0], g.nodes[2]
		keys := g.keysAwayFrom(g.nodes[1], owner, 12)
		elsewhere := g.keysAwayFrom(paused, owner, 2)
		paused.Freeze()
		defer paused.Thaw()
		var sets sync.WaitGroup
		defer sets.Wait()
		for _, key := range keys {
			sets.Go(func() { _ = g.images[1].Set(context.Background(), key, make([]byte, 3<<20)) })
			time.Sleep(5 * time.Millisecond)
		}
		if used := owner.Stats().Traffic.WritingBytes; used < cluster.DefaultMemory/8 {
			s.Errorf("the large values take only %d bytes", used)
		}
		if err := g.images[1].Set(context.Background(), elsewhere[0], []byte("small")); err != nil {
			s.Errorf("a small Set: %v", err)
		}
		withGet(g, g.images[1], elsewhere[1:])
	})
}

// Large values for a paused backup fill the owner's room, so it refuses a result. The caller has no time to try again.
func TestSimRefusedResultLeavesItsCallerInTime(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		g := newGallery(s, 20_000, time.Millisecond)
		owner, paused := g.nodes[0], g.nodes[2]
		keys := g.keysAwayFrom(g.nodes[1], owner, 8)
		key := g.keysAwayFrom(paused, owner, 1)[0]
		paused.Freeze()
		defer paused.Thaw()
		var sets sync.WaitGroup
		defer sets.Wait()
		for _, key := range keys {
			sets.Go(func() { _ = g.images[0].Set(context.Background(), key, make([]byte, 3<<20)) })
		}
		time.Sleep(5 * time.Millisecond)
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		image, err := g.images[1].Get(ctx, key)
		g.check(key, image, err)
		if used := owner.Stats().Traffic.WritingBytes; used < cluster.DefaultMemory/16 {
			s.Errorf("the large values take only %d bytes", used)
		}
	})
}

// The way to the owner is cut while the loader runs.
func TestSimResultWaitsAsLongAsItsLoadIsWorth(t *testing.T) {
	for takes, waits := range map[time.Duration]time.Duration{4 * time.Millisecond: ownerTimeout, 100 * time.Millisecond: untilDropped} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			g := newGallery(s, 20_000, takes)
			keys := g.keysAwayFrom(g.nodes[1], g.nodes[0], 1)
			time.AfterFunc(takes/2, func() { g.Net.Cut(g.nodes[1].Host.Name(), g.nodes[0].Host.Name(), simnet.BlackHole) })
			begun := time.Now()
			withGet(g, g.images[1], keys)
			if took := time.Since(begun); took > takes+waits+harness.Slack {
				s.Errorf("with a query of %v, the read took %v", takes, took)
			}
		})
	}
}

// The load takes most of the second reader's time, and is far slower than the last one.
func TestSimHurriedReaderWaitsForASlowLoader(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		g := newGallery(s, 1000, 10*time.Millisecond)
		key := g.keysAwayFrom(g.nodes[1], g.nodes[0], 1)[0]
		withGet(g, g.images[1], []string{"another"})
		g.takes = 450 * time.Millisecond
		var first sync.WaitGroup
		defer first.Wait()
		first.Go(func() { withGet(g, g.images[0], []string{key}) })
		time.Sleep(10 * time.Millisecond)
		ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
		defer cancel()
		image, err := g.images[1].Get(ctx, key)
		g.check(key, image, err)
	})
}
