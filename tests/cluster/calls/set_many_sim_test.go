//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/hang"
	"github.com/peercache/peercache/tests/tools/harness"
)

// writesOf returns writes whose values are their keys.
func writesOf(count int) []cluster.Write[string] {
	writes := make([]cluster.Write[string], count)
	for i := range writes {
		writes[i].Key = fmt.Sprint("key", i)
		writes[i].Value = writes[i].Key
	}
	return writes
}

func TestSimSetManyIsLikeASetForEach(t *testing.T) {
	hang.Simulate(t, harness.Backups(1), func(h *hang.Shop) {
		ctx, c := context.Background(), h.Caches[0]
		if err := errors.Join(c.Set(ctx, "taken", "old"), c.Delete(ctx, "deleted")); err != nil {
			h.T.Fatal(err)
		}
		good := writesOf(300) // several rounds
		for _, w := range good {
			if err := c.Set(ctx, w.Key, "old"); err != nil {
				h.T.Fatal(err)
			}
			h.Expect(h.Caches, w.Key, "old") // a near copy
		}
		writes := append([]cluster.Write[string]{
			{Key: "taken", Value: "new", Options: []cluster.SetOption{cluster.IfAbsent()}},
			{Key: "absent", Value: "new", Options: []cluster.SetOption{cluster.IfPresent()}},
			{Key: "deleted", Value: "new"},
			{Key: "large", Value: strings.Repeat("x", node.Of(h.Nodes[0].Node).Gate.MaxValue()+1)},
			{Key: "twice", Value: "first", Err: errors.New("of an earlier call")},
			{Key: "twice", Value: "second", Options: []cluster.SetOption{cluster.IfPresent()}},
		}, good...)
		failures, before := []error{cluster.ErrChanged, cluster.ErrNotFound, cluster.ErrDeleted, cluster.ErrTooLarge}, c.Stats()
		if err := c.SetMany(ctx, writes); !errors.Is(err, failures[0]) || !strings.Contains(err.Error(), "4 of 306") {
			h.Errorf("SetMany returns %v", err)
		}
		for i, want := range append(failures, make([]error, 2+len(good))...) {
			if !errors.Is(writes[i].Err, want) {
				h.Errorf("%s has the error %v, want %v", writes[i].Key, writes[i].Err, want)
			}
		}
		if now := c.Stats(); now.Writes-before.Writes != uint64(len(writes)) || now.FailedWrites-before.FailedWrites != 1 {
			h.Errorf("the counts went from %+v to %+v", before, now)
		}
		for key, want := range map[string]string{"taken": "old", "absent": "", "deleted": "", "twice": "second"} {
			h.Expect(h.Caches, key, want)
		}
		for _, w := range good {
			h.Expect(h.Caches, w.Key, w.Value)
		}
	})
}

func TestSimSetManyOutlastsAMemberThatHangs(t *testing.T) {
	hang.Simulate(t, harness.Backups(1), func(h *hang.Shop) {
		writes := writesOf(60)
		h.Nodes[0].Freeze()
		h.Must("a SetMany", func(ctx context.Context) error { return h.Caches[1].SetMany(ctx, writes) })
		h.Calls.Wait()
		h.Resume()
		for _, w := range writes {
			h.Expect(h.Caches, w.Key, w.Value)
		}
	})
}

// Only the writes fail that need the paused member, and they share their time.
func TestSimSetManyEndsWithItsContext(t *testing.T) {
	hang.Simulate(t, harness.Backups(-1), func(h *hang.Shop) {
		writes, begun := writesOf(60), time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		defer cancel()
		h.Nodes[0].Freeze()
		if err := h.Caches[1].SetMany(ctx, writes); !errors.Is(err, cluster.ErrUnavailable) || time.Since(begun) > 310*time.Millisecond {
			h.Errorf("SetMany returns %v after %v", err, time.Since(begun))
		}
		for _, w := range writes {
			if paused := h.Nodes[1].Node.Where("sessions", w.Key).Owner == h.Nodes[0].Node.Name(); paused != (w.Err != nil) {
				h.Errorf("%s has the error %v, and its owner is paused: %v", w.Key, w.Err, paused)
			}
		}
		h.Resume()
	})
}

// A Set that has failed may go on. It must not read the memory of its caller then.
func TestSimWriteThatWaitsHasItsOwnValue(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = harness.Backups(1)
		nodes := s.Cluster(2)
		s.BackedUp(1)
		time.Sleep(6 * time.Second) // the leases of earlier owners end
		c, key := harness.OpenBytes(t, nodes[0].Node, "c"), s.OwnedBy(nodes[0], "c", 1)[0]
		nodes[1].Freeze()
		for _, text := range []string{"waits for the backup", "waits for that write"} {
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(10*time.Millisecond, cancel)
			value := []byte(text)
			if err := c.Set(ctx, key, value); !errors.Is(err, context.Canceled) {
				t.Errorf("Set returns %v", err)
			}
			clear(value)
		}
		nodes[1].Thaw()
		time.Sleep(time.Second)
		if got, err := c.Get(context.Background(), key); string(got) != "waits for that write" {
			t.Errorf("the value is %q, %v", got, err)
		}
	})
}

// An owner refuses writes once those that wait for its backup take a part of Memory. One call must not get there by itself.
func TestSimSetManyDoesNotOverloadASmallNode(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Backups, c.Memory = 1, 5<<20 }
		nodes := s.Cluster(2)
		s.BackedUp(1)
		var writes []cluster.Write[[]byte]
		for _, key := range s.OwnedBy(nodes[0], "c", 128) {
			writes = append(writes, cluster.Write[[]byte]{Key: key, Value: make([]byte, 8000)})
		}
		for _, n := range nodes {
			if err := harness.OpenBytes(t, n.Node, "c").SetMany(context.Background(), writes); err != nil {
				t.Error(err)
			}
		}
	})
}

// The keys fill two batches. Those of the paused member must not use up the time of the second.
func TestSimDeleteOfManyKeysPassesAPausedMember(t *testing.T) {
	hang.Simulate(t, harness.Backups(-1), func(h *hang.Shop) {
		var keys []string
		for _, w := range writesOf(200) {
			keys = append(keys, w.Key)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		defer cancel()
		h.Nodes[0].Freeze()
		var failed *cluster.KeysError
		if err := h.Caches[1].Delete(ctx, keys...); !errors.As(err, &failed) {
			h.T.Fatalf("Delete returns %v", err)
		}
		for _, key := range keys {
			paused := h.Nodes[1].Node.Where("sessions", key).Owner == h.Nodes[0].Node.Name()
			if err := failed.ByKey()[key]; paused != (err != nil) {
				h.Errorf("%s has the error %v, and its owner is paused: %v", key, err, paused)
			}
		}
		h.Resume()
	})
}

func TestSimSetManyHidesNoDoubtBehindARefusal(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		writes := []cluster.Write[[]byte]{
			{Key: s.KeyBackedUpBy(nodes[0], nodes[1]), Options: []cluster.SetOption{cluster.IfPresent()}},
			{Key: s.OwnedBy(nodes[2], "keep", 1)[0]},
		}
		nodes[2].Freeze()
		defer nodes[2].Thaw()
		err := nodes[0].Keep.SetMany(s.T.Context(), writes)
		if !cluster.IsMiss(writes[0].Err) || !errors.Is(writes[1].Err, cluster.ErrUnavailable) {
			s.T.Fatalf("the writes have ended with %v and %v", writes[0].Err, writes[1].Err)
		}
		if !errors.Is(err, cluster.ErrNotFound) || !errors.Is(err, cluster.ErrUnavailable) {
			s.Errorf("SetMany returns %v, want both errors", err)
		}
	})
}

func TestSetManyIsAMissOnlyIfAllFailuresAre(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNodes(t, 1, func(c *cluster.Config) { c.MaxValue = 1 << 10 })[0]
		c := harness.OpenBytes(t, n, "c")
		missing := cluster.Write[[]byte]{Key: "a", Options: []cluster.SetOption{cluster.IfPresent()}}
		if err := c.SetMany(t.Context(), []cluster.Write[[]byte]{missing, {Key: "b"}, missing}); !cluster.IsMiss(err) {
			t.Errorf("got %v, want a miss", err)
		}
		err := c.SetMany(t.Context(), []cluster.Write[[]byte]{missing, missing, {Key: "b", Value: make([]byte, 2<<10)}})
		if cluster.IsMiss(err) || !errors.Is(err, cluster.ErrNotFound) || !errors.Is(err, cluster.ErrTooLarge) {
			t.Errorf("got %v, want both errors, and no miss", err)
		}
	})
}
