//go:build long

package typedcache_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/operations/typedcache"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// appends is what calls of Update have reported that add a word of their own to one text.
type appends struct {
	mu      sync.Mutex // guards what follows
	current []string   // texts that a call has stored, or has based its function's error on
	dropped []string   // words that were not stored for certain
}

// add makes one call, whose function or context may be slow, short or failing.
func (a *appends) add(c *cluster.Cache[string], key, word string, r *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond<<r.IntN(13))
	defer cancel()
	var seen string
	refuses := r.IntN(4) == 0
	v, err := c.Update(ctx, key, func(old string, _ bool) (string, error) {
		if r.IntN(20) == 0 {
			time.Sleep(time.Duration(r.IntN(int(2 * typedcache.QuickFor))))
		}
		if seen = old; refuses {
			return "", errSoldOut
		}
		return old + word, nil
	})
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case err == nil:
		a.current = append(a.current, v)
	case errors.Is(err, errSoldOut):
		a.current = append(a.current, seen)
	case !errors.Is(err, cluster.ErrUnavailable) && !errors.Is(err, cluster.ErrClosed) && ctx.Err() == nil:
		a.dropped = append(a.dropped, word)
	}
}

// The text only grows. So each text that a call has reported is the beginning of the last one.
func TestSimUpdateWhileTheOwnerGoes(t *testing.T) {
	for seed := range uint64(6) {
		harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
			nodes := s.Cluster(3)
			s.Settled()
			caches := harness.OpenEach(s.T, []*cluster.Node{nodes[0].Node, nodes[1].Node, nodes[2].Node}, "texts", cluster.Options[string]{})
			key := s.OwnedBy(nodes[0], "texts", 1)[0]
			var a appends
			var calls sync.WaitGroup
			for i := range 15 {
				r := rand.New(rand.NewPCG(seed, uint64(i)))
				calls.Go(func() {
					for j := range 40 {
						a.add(caches[i%3], key, fmt.Sprintf("%d.%d ", i, j), r)
					}
				})
			}
			time.Sleep(100*time.Millisecond + time.Duration(seed)*37*time.Millisecond)
			if seed%3 == 0 {
				s.Leave(nodes[0])
			} else {
				s.Crash(seed%3 == 1, nodes[0])
			}
			calls.Wait()
			s.Settled()
			last, err := caches[1].Get(context.Background(), key)
			if err != nil || len(a.current) < 100 {
				s.Errorf("%v, and %d calls have a result", err, len(a.current))
			}
			for _, text := range a.current {
				if !strings.HasPrefix(last, text) {
					s.Errorf("a text that ends with %q was never stored", text[max(len(text)-20, 0):])
				}
			}
			count := make(map[string]int)
			for _, word := range append(strings.SplitAfter(last, " "), a.dropped...) {
				if count[word]++; count[word] > 1 {
					s.Errorf("%q was stored twice, or after its error", word)
				}
			}
		})
	}
}
