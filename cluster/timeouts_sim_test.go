package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// A call to an owner that does not answer ends at the request timeout, or at the context's
// deadline if that is sooner.
func TestSimSilentOwner(t *testing.T) {
	simulate(t, 2, sim.LAN(), func(s *simulation) {
		nodes := s.cluster(3)
		s.settled()
		key := s.ownedBy(nodes[1], "c", 1)[0]
		many := make([]string, 300)
		for i := range many {
			many[i] = fmt.Sprint("many", i)
		}
		c := nodes[0].c
		loads, err := NewCache(nodes[0].Node, "loads", Options[[]byte]{Load: func(ctx context.Context, _ string) ([]byte, error) {
			select {
			case <-time.After(5 * time.Second):
			case <-ctx.Done():
			}
			return nil, errors.New("too late")
		}})
		if err != nil {
			t.Fatal(err)
		}
		loaded := s.ownedBy(nodes[1], "loads", 1)[0]
		for name, call := range map[string]func(context.Context) error{
			"Get":      func(ctx context.Context) error { _, err := c.Get(ctx, key); return err },
			"Set":      func(ctx context.Context) error { return c.Set(ctx, key, []byte("v")) },
			"Delete":   func(ctx context.Context) error { return c.Delete(ctx, key) },
			"GetMany":  func(ctx context.Context) error { _, err := c.GetMany(ctx, many); return err },
			"GetLoads": func(ctx context.Context) error { _, err := loads.Get(ctx, loaded); return err },
			"Deletes":  func(ctx context.Context) error { return c.Delete(ctx, many...) },
			"Clear":    c.Clear,
		} {
			for _, own := range []time.Duration{0, 30 * time.Millisecond} {
				ctx, cancel, limit := context.Background(), func() {}, DefaultRequestTimeout
				if own > 0 {
					ctx, cancel = context.WithTimeout(ctx, own)
					limit = own
				}
				s.isolate(nodes[1])
				begin := time.Now()
				err := call(ctx)
				took := time.Since(begin)
				cancel()
				var partial *PartialError
				if err == nil {
					t.Errorf("%s: no error from an owner that says nothing", name)
				} else if !errors.Is(err, ErrUnavailable) && !errors.As(err, &partial) && name != "GetLoads" {
					t.Errorf("%s: %v", name, err)
				}
				if took > limit && (own > 0 || name != "GetLoads") { // only the context ends a load
					t.Errorf("%s with %v took %v: %.120s", name, limit, took, fmt.Sprint(err))
				}
				s.net.Heal()
				time.Sleep(3 * time.Second)
				s.agreed()
			}
		}
	})
}

// A Delete ends with a PartialError at its deadline if a lease holder does not answer. The entry is
// gone when the lease has expired.
func TestSimDeleteWithSilentHolder(t *testing.T) {
	simulate(t, 3, sim.LAN(), func(s *simulation) {
		s.near = 1500 * time.Millisecond
		s.change = func(c *Config) { c.Backups = -1 } // else the holder may be the backup too
		nodes := s.cluster(3)
		s.settled()
		owner, holder, other := nodes[0], nodes[1], nodes[2]
		key := s.ownedBy(owner, "c", 1)[0]
		ctx := context.Background()
		if err := owner.c.Set(ctx, key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		asked := time.Now()
		if _, err := holder.c.Get(ctx, key); err != nil {
			t.Fatal(err)
		}
		s.isolate(holder)
		begin := time.Now()
		err := other.c.Delete(ctx, key)
		took := time.Since(begin)
		var partial *PartialError
		if !errors.As(err, &partial) || len(partial.Members) != 1 || partial.Members[0] != holder.Name() {
			t.Errorf("the delete ended with %v, not with a PartialError of %s", err, holder.Name())
		}
		if took > DefaultRequestTimeout || took < DefaultRequestTimeout*9/10 {
			t.Errorf("it ended after %v, the timeout is %v", took, DefaultRequestTimeout)
		}
		for {
			_, err := other.c.Get(ctx, key)
			_, here := owner.c.Get(ctx, key)
			if err != nil && here == nil {
				t.Errorf("it was gone, and is back at its owner: %v", err)
			}
			if err != nil {
				break
			}
			time.Sleep(time.Millisecond)
		}
		done := time.Since(asked)
		if done < s.near || done > s.near+50*time.Millisecond {
			t.Errorf("it was done %v after the holder had asked, with leases of %v", done, s.near)
		}
		if holder.serves(key) {
			t.Error("the holder still serves its copy")
		}
		t.Logf("a PartialError after %v; done %v after the holder asked", took, done)
	})
}

// A Set waits for a silent lease holder until the lease expires, and no longer.
func TestSimSetWithSilentHolder(t *testing.T) {
	simulate(t, 4, sim.LAN(), func(s *simulation) {
		s.near = 600 * time.Millisecond
		s.change = func(c *Config) { c.Backups = -1 } // else the holder may be the backup too
		nodes := s.cluster(3)
		s.settled()
		owner, holder := nodes[0], nodes[1]
		key := s.ownedBy(owner, "c", 1)[0]
		ctx := context.Background()
		if err := owner.c.Set(ctx, key, []byte("old")); err != nil {
			t.Fatal(err)
		}
		asked := time.Now()
		if _, err := holder.c.Get(ctx, key); err != nil {
			t.Fatal(err)
		}
		s.isolate(holder)
		time.Sleep(200 * time.Millisecond)
		for _, n := range []*simNode{nodes[2], owner} {
			if err := n.c.Set(ctx, key, []byte("new")); err != nil {
				t.Errorf("%s: %v", n.Name(), err)
			}
			if done := time.Since(asked); done < s.near || done > s.near+50*time.Millisecond {
				t.Errorf("%s: it was done %v after the holder had asked, with leases of %v", n.Name(), done, s.near)
			}
		}
		if holder.serves(key) {
			t.Error("the holder still serves its copy")
		}
	})
}
