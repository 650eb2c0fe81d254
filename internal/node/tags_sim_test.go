//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// setTagged sets 100 keys with a tag.
func setTagged(t *testing.T, c *cluster.Cache[[]byte], tag string) (keys []string) {
	t.Helper()
	for i := range 100 {
		keys = append(keys, fmt.Sprint(tag, i))
		if err := c.Set(context.Background(), keys[i], []byte("v"), cluster.Tags(tag)); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

// wantFound checks how many of the keys each node finds.
func wantFound(s *harness.Simulation, name string, keys []string, want int) {
	s.T.Helper()
	for _, n := range s.All() {
		if found, err := harness.OpenBytes(s.T, n.Node, name).GetMany(context.Background(), keys); err != nil || len(found) != want {
			s.T.Errorf("%s finds %d of %d keys of %s, want %d: %v", n.Name(), len(found), len(keys), name, want, err)
		}
	}
}

func invalidateMany(t *testing.T, c *cluster.Cache[[]byte], count int) {
	t.Helper()
	tags := make([]string, count)
	for i := range tags {
		tags[i] = fmt.Sprint("product", i)
	}
	if err := c.InvalidateTags(context.Background(), tags...); err != nil {
		t.Fatal(err)
	}
}

// A paused process finds an invalidation or a clear in its socket. It must not remove newer values.
func TestSimOldInvalidationAfterPause(t *testing.T) {
	for name, remove := range map[string]func(*cluster.Cache[[]byte]) error{
		"tag":   func(c *cluster.Cache[[]byte]) error { return c.InvalidateTags(context.Background(), "ada") },
		"clear": func(c *cluster.Cache[[]byte]) error { return c.Clear(context.Background()) },
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				s.Change = func(c *cluster.Config) {
					c.RequestTimeout = 20 * time.Second
					c.Failover = 5 * time.Second // so the connection ends before the member is dropped
				}
				nodes := s.Cluster(3)
				s.Settled()
				c := harness.OpenBytes(t, nodes[0].Node, "sessions")
				if err := c.Set(context.Background(), "old", []byte("v"), cluster.Tags("ada")); err != nil {
					t.Fatal(err)
				}
				nodes[2].Freeze()
				// A frozen process of the simulation closes its sockets. So the test keeps the frame itself.
				paused := node.Of(nodes[0]).Inside().Peers.Get(node.Of(nodes[2]).Inside().ID)
				harness.Eventually(t, "the connection has ended", func() bool { return !paused.Connected() })
				removed := make(chan error, 1)
				go func() { removed <- remove(c) }()
				harness.Eventually(t, "a message waits", func() bool { return paused.Queued() > 0 })
				frame, _ := paused.Take(nil)
				if err := <-removed; err != nil {
					t.Fatal(err)
				}
				keys := setTagged(t, c, "ada")
				time.Sleep(time.Second)
				nodes[2].Thaw()
				node.Of(nodes[2]).Inside().Server.OnBatch(node.Of(nodes[0]).Inside().ID, nil, frame)
				s.Agreed()
				s.Settled()
				wantFound(s, "sessions", keys, 100)
				wantFound(s, "sessions", []string{"old"}, 0)
			})
		})
	}
}

// A cache with too many invalidated tags loses its own tagged entries, and says so. Other caches keep theirs.
func TestSimTooManyTags(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var log harness.NodeLog
		s.Change = func(c *cluster.Config) { c.Memory, c.Logger = 16<<20, log.Logger() }
		nodes := s.Cluster(2)
		sessions, catalogue := harness.OpenBytes(t, nodes[0].Node, "sessions"), harness.OpenBytes(t, nodes[0].Node, "catalogue")
		logins, pages := setTagged(t, sessions, "ada"), setTagged(t, catalogue, "shoes")
		invalidateMany(t, catalogue, 22_000)
		s.Join("later")
		s.Agreed()
		wantFound(s, "sessions", logins, 100)
		wantFound(s, "catalogue", pages, 0)
		if catalogue.Stats().TagsForgotten == 0 || sessions.Stats().TagsForgotten != 0 || log.Count("too many invalidated tags", "catalogue") == 0 {
			t.Errorf("%d and %d tags are forgotten:\n%s", catalogue.Stats().TagsForgotten, sessions.Stats().TagsForgotten, &log)
		}
	})
}

// Tags reach a node that was cut off, and outlast a restart of all nodes.
func TestSimTagsTravel(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		nodes := s.Cluster(3)
		c := harness.OpenBytes(t, nodes[0].Node, "sessions")
		gone, stay := setTagged(t, c, "product7"), setTagged(t, c, "ada")
		s.Isolate(nodes[2])
		s.Apart(nodes[:2], nodes[2:])
		invalidateMany(t, c, 9000)
		s.Net.Heal()
		s.Agreed()
		wantFound(s, "sessions", gone, 0)
		for i, n := range nodes {
			s.BackedUp(1)
			s.Leave(n)
			s.Join(fmt.Sprint("later", i))
			s.Agreed()
		}
		wantFound(s, "sessions", stay, 100)
		for i := range 30 {
			err := harness.KeepingDeleted(t, s.All()[0], "sessions").Set(ctx, fmt.Sprint(i), "late", cluster.Tags(fmt.Sprint("product", 300*i)))
			if !errors.Is(err, cluster.ErrDeleted) || errors.Is(err, cluster.ErrMaybeDeleted) {
				t.Errorf("a late Set returns %v", err)
			}
		}
	})
}

// A node with less memory forgets tags first. Then the others remove the same entries.
func TestSimWatermarkSpreads(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		large := s.Join("large")
		s.JoinWith(s.Host(), "small", func(c *cluster.Config) { c.Memory = 16 << 20 })
		s.Settled()
		c := harness.OpenBytes(t, large.Node, "catalogue")
		pages := setTagged(t, c, "shoes")
		invalidateMany(t, c, 22_000)
		time.Sleep(5 * time.Second)
		wantFound(s, "catalogue", pages, 0)
	})
}

// A node that joins gets many tags over a slow link. No call fails meanwhile. The tags take
// longer than RequestTimeout on this link, and the handoff of the slots takes much less.
func TestSimJoinWithManyTags(t *testing.T) {
	harness.Simulate(t, 1, simnet.Link{Latency: time.Millisecond, Bandwidth: 1 << 20}, func(s *harness.Simulation) {
		ctx := context.Background()
		room := func(c *cluster.Config) { c.Memory = 256 << 20 }
		s.JoinWith(s.Host(), "n1", room)
		s.JoinWith(s.Host(), "n2", room)
		s.Settled()
		nodes := s.All()
		c := harness.OpenBytes(t, nodes[0].Node, "catalogue")
		keys := setTagged(t, c, "shoes")
		for _, n := range nodes {
			ns := node.Of(n).Inside().Caches.Get("catalogue")
			for i := range 250_000 {
				node.Of(n).Inside().Store.InvalidateTagIn(ns.Number, ns.Tag(fmt.Sprint(i)), 1)
			}
		}
		later := s.StartOn(s.Host(), "later", s.Addrs(), room)
		s.Use(later)
		for i := 0; later.Ready() != nil; i++ {
			_, err := c.Get(ctx, keys[i%len(keys)])
			if err := errors.Join(err, c.InvalidateTags(ctx, fmt.Sprint("user", i))); err != nil {
				t.Fatal(err)
			}
			time.Sleep(20 * time.Millisecond)
		}
		if got := node.Of(later).Inside().Store.TagChanges(); got < 250_000 {
			t.Errorf("the new node serves with %d tags", got)
		}
	})
}
