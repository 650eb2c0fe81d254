package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// setTagged sets 100 keys with a tag.
func setTagged(t *testing.T, c *Cache[[]byte], tag string) (keys []string) {
	t.Helper()
	for i := range 100 {
		keys = append(keys, fmt.Sprint(tag, i))
		if err := c.Set(context.Background(), keys[i], []byte("v"), Tags(tag)); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

// wantFound checks how many of the keys each node finds.
func (s *simulation) wantFound(name string, keys []string, want int) {
	s.t.Helper()
	for _, n := range s.all() {
		if found, err := openBytes(s.t, n.Node, name).GetMany(context.Background(), keys); err != nil || len(found) != want {
			s.t.Errorf("%s finds %d of %d keys of %s, want %d: %v", n.Name(), len(found), len(keys), name, want, err)
		}
	}
}

func invalidateMany(t *testing.T, c *Cache[[]byte], count int) {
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
	for name, remove := range map[string]func(*Cache[[]byte]) error{
		"tag":   func(c *Cache[[]byte]) error { return c.InvalidateTags(context.Background(), "ada") },
		"clear": func(c *Cache[[]byte]) error { return c.Clear(context.Background()) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, sim.LAN(), func(s *simulation) {
				s.change = func(c *Config) { c.RequestTimeout = 20 * time.Second }
				nodes := s.cluster(3)
				s.settled()
				c := openBytes(t, nodes[0].Node, "sessions")
				if err := c.Set(context.Background(), "old", []byte("v"), Tags("ada")); err != nil {
					t.Fatal(err)
				}
				nodes[2].freeze()
				// A frozen process of the simulation closes its sockets. So the test keeps the frame itself.
				paused := nodes[0].peers.Get(nodes[2].id)
				eventually(t, "the connection has ended", func() bool { return !paused.Connected() })
				removed := make(chan error)
				go func() { removed <- remove(c) }()
				eventually(t, "a message waits", func() bool { return paused.Queued() > 0 })
				frame, _ := paused.Take(nil)
				if err := <-removed; err != nil {
					t.Fatal(err)
				}
				keys := setTagged(t, c, "ada")
				time.Sleep(time.Second)
				nodes[2].thaw()
				nodes[2].server.OnBatch(nodes[0].id, nil, frame)
				s.agreed()
				s.settled()
				s.wantFound("sessions", keys, 100)
				s.wantFound("sessions", []string{"old"}, 0)
			})
		})
	}
}

// A cache with too many invalidated tags loses its own tagged entries, and says so. Other caches keep theirs.
func TestSimTooManyTags(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		var log nodeLog
		s.change = func(c *Config) { c.Memory, c.Logger = 16<<20, log.logger() }
		nodes := s.cluster(2)
		sessions, catalogue := openBytes(t, nodes[0].Node, "sessions"), openBytes(t, nodes[0].Node, "catalogue")
		logins, pages := setTagged(t, sessions, "ada"), setTagged(t, catalogue, "shoes")
		invalidateMany(t, catalogue, 22_000)
		s.join("later")
		s.agreed()
		s.wantFound("sessions", logins, 100)
		s.wantFound("catalogue", pages, 0)
		if catalogue.Stats().TagsForgotten == 0 || sessions.Stats().TagsForgotten != 0 || log.count("too many invalidated tags", "catalogue") == 0 {
			t.Errorf("%d and %d tags are forgotten:\n%s", catalogue.Stats().TagsForgotten, sessions.Stats().TagsForgotten, &log)
		}
	})
}

// Tags reach a node that was cut off, and outlast a restart of all nodes.
func TestSimTagsTravel(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		ctx := context.Background()
		nodes := s.cluster(3)
		c := openBytes(t, nodes[0].Node, "sessions")
		gone, stay := setTagged(t, c, "product7"), setTagged(t, c, "ada")
		s.isolate(nodes[2])
		s.apart(nodes[:2], nodes[2:])
		invalidateMany(t, c, 9000)
		s.net.Heal()
		s.agreed()
		s.wantFound("sessions", gone, 0)
		for i, n := range nodes {
			s.backedUp(1)
			s.leave(n)
			s.join(fmt.Sprint("later", i))
			s.agreed()
		}
		s.wantFound("sessions", stay, 100)
		for i := range 30 {
			err := keeping(t, s.all()[0], "sessions").Set(ctx, fmt.Sprint(i), "late", Tags(fmt.Sprint("product", 300*i)))
			if !errors.Is(err, ErrDeleted) || errors.Is(err, ErrMaybeDeleted) {
				t.Errorf("a late Set returns %v", err)
			}
		}
	})
}

// A node with less memory forgets tags first. Then the others remove the same entries.
func TestSimWatermarkSpreads(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		large := s.join("large")
		s.joinWith(s.host(), "small", func(c *Config) { c.Memory = 16 << 20 })
		s.settled()
		c := openBytes(t, large.Node, "catalogue")
		pages := setTagged(t, c, "shoes")
		invalidateMany(t, c, 22_000)
		time.Sleep(5 * time.Second)
		s.wantFound("catalogue", pages, 0)
	})
}

// A node that joins gets many tags over a slow link. No call fails meanwhile. The tags take
// longer than RequestTimeout on this link, and the handoff of the slots takes much less.
func TestSimJoinWithManyTags(t *testing.T) {
	simulate(t, 1, sim.Link{Latency: time.Millisecond, Bandwidth: 1 << 20}, func(s *simulation) {
		ctx := context.Background()
		room := func(c *Config) { c.Memory = 256 << 20 }
		s.joinWith(s.host(), "n1", room)
		s.joinWith(s.host(), "n2", room)
		s.settled()
		nodes := s.all()
		c := openBytes(t, nodes[0].Node, "catalogue")
		keys := setTagged(t, c, "shoes")
		for _, n := range nodes {
			ns := n.caches.Get("catalogue")
			for i := range 250_000 {
				n.store.InvalidateTagIn(ns.Number, ns.Tag(fmt.Sprint(i)), 1)
			}
		}
		later := s.startOn(s.host(), "later", s.addrs(), room)
		s.use(later)
		for i := 0; later.Ready() != nil; i++ {
			_, err := c.Get(ctx, keys[i%len(keys)])
			if err := errors.Join(err, c.InvalidateTags(ctx, fmt.Sprint("user", i))); err != nil {
				t.Fatal(err)
			}
			time.Sleep(20 * time.Millisecond)
		}
		if got := later.store.TagChanges(); got < 250_000 {
			t.Errorf("the new node serves with %d tags", got)
		}
	})
}
