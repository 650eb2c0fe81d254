package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/tests/tools/sim"
)

// One key whose loader hangs, at whichever node, costs nobody the other keys: neither
// those that are in the cache nor those that are loaded meanwhile.
func TestSimGetManyWithAHangingLoader(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		ctx := context.Background()
		var caches []*Cache[string]
		for _, n := range s.cluster(3) {
			c, err := NewCache(n.Node, "rows", Options[string]{Load: func(ctx context.Context, key string) (string, error) {
				if strings.HasPrefix(key, "hangs") {
					<-ctx.Done()
					return "", ctx.Err()
				}
				time.Sleep(50 * time.Millisecond)
				return "row " + key, nil
			}})
			if err != nil {
				t.Fatal(err)
			}
			caches = append(caches, c)
		}
		for round := range 12 {
			var keys []string
			for i := range 20 {
				keys = append(keys, fmt.Sprint("key", round, "/", i))
				if i%2 == 0 {
					if err := caches[0].Set(ctx, keys[i], "row "+keys[i]); err != nil {
						t.Fatal(err)
					}
				}
			}
			hangs := fmt.Sprint("hangs", round)
			asked := caches[round%3]
			begin := time.Now()
			limited, cancel := context.WithTimeout(ctx, time.Second)
			got, err := asked.GetMany(limited, append(keys, hangs))
			cancel()
			took := time.Since(begin)
			if !errors.Is(err, ErrUnavailable) || took > time.Second {
				t.Errorf("round %d: after %v the error is %v", round, took, err)
			}
			for _, key := range keys {
				if got[key] != "row "+key {
					t.Errorf("round %d: %s is %q", round, key, got[key])
				}
			}
			if len(got) != len(keys) {
				t.Errorf("round %d: %d values, want %d", round, len(got), len(keys))
			}
		}
	})
}

// Where many loaders hang, the keys that wait for their turn do not start more of them when
// their time is over.
func TestSimGetManyEndsInTime(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		var loads atomic.Int64
		c, err := NewCache(s.join("n1").Node, "rows", Options[string]{Load: func(ctx context.Context, _ string) (string, error) {
			loads.Add(1)
			<-ctx.Done()
			return "", ctx.Err()
		}})
		if err != nil {
			t.Fatal(err)
		}
		keys := make([]string, 1000)
		for i := range keys {
			keys[i] = fmt.Sprint("key", i)
		}
		begin := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		got, err := c.GetMany(ctx, keys)
		var failed *KeysError
		if took := time.Since(begin); took > time.Second || len(got) > 0 || !errors.As(err, &failed) || len(failed.ByKey()) != len(keys) {
			t.Errorf("%d values after %v: %v", len(got), took, err)
		}
		time.Sleep(DefaultLoadTimeout)
		if loads.Load() != keysAtATime {
			t.Errorf("%d loaders were started, want %d", loads.Load(), keysAtATime)
		}
	})
}

// Keys of a GetMany may wait for their turn until its time is over. Then no loader runs for them.
func TestSimEndedCallLoadsNothing(t *testing.T) {
	simulate(t, 51, sim.LAN(), func(s *simulation) {
		n := s.cluster(1)[0]
		var loads atomic.Int64
		c, err := NewCache(n.Node, "loaded", Options[[]byte]{Load: func(context.Context, string) ([]byte, error) {
			loads.Add(1)
			return nil, ErrNotFound
		}})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Set(context.Background(), "b", nil); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		ns := c.known()
		o := reading(ns, ns.Hasher.Hash("a"), "a", codec.Want{Load: true})
		if _, err := n.load(ctx, o, c.loader); !errors.Is(err, context.Canceled) {
			t.Errorf("load: %v", err)
		}
		time.Sleep(time.Second)
		if loads.Load() > 0 {
			t.Errorf("%d loaders ran", loads.Load())
		}
	})
}
