//go:build long

package node_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A Delete ends with a PartialError at its deadline if a lease holder does not answer. The entry is
// gone when the lease has expired.
func TestSimDeleteWithSilentHolder(t *testing.T) {
	harness.Simulate(t, 3, simnet.LAN(), func(s *harness.Simulation) {
		s.Near = 1500 * time.Millisecond
		s.Change = func(c *cluster.Config) { c.Backups = -1 } // else the holder may be the backup too
		nodes := s.Cluster(3)
		s.Settled()
		owner, holder, other := nodes[0], nodes[1], nodes[2]
		key := s.OwnedBy(owner, "c", 1)[0]
		ctx := context.Background()
		if err := owner.C.Set(ctx, key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		asked := time.Now()
		if _, err := holder.C.Get(ctx, key); err != nil {
			t.Fatal(err)
		}
		s.Isolate(holder)
		begin := time.Now()
		limited, cancel := context.WithTimeout(ctx, harness.RequestTimeout)
		defer cancel()
		err := other.C.Delete(limited, key)
		took := time.Since(begin)
		var partial *cluster.PartialError
		if !errors.As(err, &partial) || len(partial.Members) != 1 || partial.Members[0] != holder.Name() {
			t.Errorf("the delete ended with %v, not with a PartialError of %s", err, holder.Name())
		}
		if took > harness.RequestTimeout || took < harness.RequestTimeout*9/10 {
			t.Errorf("it ended after %v, the timeout is %v", took, harness.RequestTimeout)
		}
		for {
			_, err := other.C.Get(ctx, key)
			_, here := owner.C.Get(ctx, key)
			if err != nil && here == nil {
				t.Errorf("it was gone, and is back at its owner: %v", err)
			}
			if err != nil {
				break
			}
			time.Sleep(time.Millisecond)
		}
		done := time.Since(asked)
		if done < s.Near || done > s.Near+50*time.Millisecond {
			t.Errorf("it was done %v after the holder had asked, with leases of %v", done, s.Near)
		}
		if serves(holder, key) {
			t.Error("the holder still serves its copy")
		}
		t.Logf("a PartialError after %v; done %v after the holder asked", took, done)
	})
}

// A Set waits for a silent lease holder until the lease expires, and no longer.
func TestSimSetWithSilentHolder(t *testing.T) {
	harness.Simulate(t, 4, simnet.LAN(), func(s *harness.Simulation) {
		s.Near = 600 * time.Millisecond
		s.Change = func(c *cluster.Config) { c.Backups = -1 } // else the holder may be the backup too
		nodes := s.Cluster(3)
		s.Settled()
		owner, holder := nodes[0], nodes[1]
		key := s.OwnedBy(owner, "c", 1)[0]
		ctx := context.Background()
		if err := owner.C.Set(ctx, key, []byte("old")); err != nil {
			t.Fatal(err)
		}
		asked := time.Now()
		if _, err := holder.C.Get(ctx, key); err != nil {
			t.Fatal(err)
		}
		s.Isolate(holder)
		time.Sleep(200 * time.Millisecond)
		for _, n := range []*harness.SimNode{nodes[2], owner} {
			if err := n.C.Set(ctx, key, []byte("new")); err != nil {
				t.Errorf("%s: %v", n.Name(), err)
			}
			if done := time.Since(asked); done < s.Near || done > s.Near+50*time.Millisecond {
				t.Errorf("%s: it was done %v after the holder had asked, with leases of %v", n.Name(), done, s.Near)
			}
		}
		if serves(holder, key) {
			t.Error("the holder still serves its copy")
		}
	})
}
