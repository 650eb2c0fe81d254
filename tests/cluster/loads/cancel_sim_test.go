//go:build long

package loads

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// abandonedReads are the ways in which a caller gives up after some time.
var abandonedReads = map[string]func(c cache, key string, after time.Duration){
	"a cancelled Get": func(c cache, key string, after time.Duration) {
		_, _ = c.Get(cancelledAfter(after), key)
	},
	"a cancelled GetMany": func(c cache, key string, after time.Duration) {
		_, _ = c.GetMany(cancelledAfter(after), []string{key})
	},
	"a deadline": func(c cache, key string, after time.Duration) {
		ctx, cancel := context.WithTimeout(context.Background(), 4*after)
		defer cancel()
		_, _ = c.Get(ctx, key)
	},
}

func cancelledAfter(d time.Duration) context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	time.AfterFunc(d, cancel)
	return ctx
}

// Callers give up at each moment of their request, on the key's owner and on other nodes.
func TestSimAbandonedReadCostsOthersNothing(t *testing.T) {
	const queryTakes = 40 * time.Millisecond
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var queries atomic.Int64
		load := func(context.Context, string) (int, error) {
			queries.Add(1)
			time.Sleep(queryTakes)
			return 1, nil
		}
		nodes := s.Cluster(2)
		s.Settled()
		caches := harness.OpenEach(s.T, []*cluster.Node{nodes[0].Node, nodes[1].Node}, "rows", cluster.Options[int]{Load: load})
		read := func(c cache, key string) {
			begun := time.Now()
			if _, err := c.Get(context.Background(), key); err != nil || time.Since(begun) > 2*queryTakes {
				s.Errorf("%s: a read takes %v, and returns %v", key, time.Since(begun), err)
			}
		}
		for way, abandon := range abandonedReads {
			for after := 10 * time.Microsecond; after < 5*time.Millisecond; after += after / 3 {
				key := fmt.Sprint(way, " after ", after)
				abandon(caches[0], key, after)
				time.Sleep(queryTakes / 4)
				read(caches[1], key)

				key += ", during a query"
				time.AfterFunc(queryTakes/4, func() { abandon(caches[0], key, after) })
				read(caches[0], key)
				before := queries.Load()
				read(caches[1], key)
				if queries.Load() != before {
					s.Errorf("%s: the result was not stored", key)
				}
			}
		}
	})
}

// The backup has just answered before the owner did, and then a reader gives up while its lease is on the way.
func TestSimSlowOwnerGetsItsLeaseBack(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const latency = 50 * time.Millisecond
		g := newGallery(s, 1000, time.Millisecond)
		owner, reader := g.nodes[0], g.nodes[1]
		keys := g.keysAwayFrom(reader, owner, 2)
		withGet(g, g.images[1], keys[:1])
		s.Net.SetLink(reader.Host.Name(), owner.Host.Name(), simnet.Link{Latency: latency})
		withGet(g, g.images[1], keys[:1])
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(time.Millisecond, cancel)
		_, _ = g.images[1].Get(ctx, keys[1])
		time.Sleep(2 * latency)
		begun := time.Now()
		withGet(g, g.images[0], keys[1:])
		if took := time.Since(begun); took > latency {
			s.Errorf("the next reader has waited for %v", took)
		}
	})
}
