package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// The time that it takes to hand results to their owners does not count as the loader's.
func TestSimLoaderThatReturnsInTime(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		nodes := s.cluster(2)
		s.settled()
		s.moveAway(nodes[1], 10*time.Millisecond)
		c := openEach(s.t, []*Node{nodes[0].Node}, "c", Options[int]{
			LoadTimeout: time.Second,
			LoadMany: func(_ context.Context, keys []string) (map[string]int, error) {
				time.Sleep(900 * time.Millisecond)
				values := make(map[string]int)
				for _, key := range keys {
					values[key] = 1
				}
				return values, nil
			},
		})[0]
		keys := s.ownedBy(nodes[1], "c", 10*keysAtATime)
		if values, err := c.GetMany(context.Background(), keys); len(values) != len(keys) {
			s.errorf("%d of %d keys have a value: %v", len(values), len(keys), err)
		}
	})
}

// A loader may pass on the error of another cache. Its own caller gets that, and does not start over.
func TestLoaderReturnsTheErrorOfAHungOne(t *testing.T) {
	virtual(t, testLoaderReturnsTheErrorOfAHungOne)
}

func testLoaderReturnsTheErrorOfAHungOne(t *bubble) {
	runs := 0
	c := openEach(t, startNodes(t, 1, nil), "outer", Options[int]{Load: func(context.Context, string) (int, error) {
		runs++
		time.Sleep(time.Second)
		return 0, fmt.Errorf("inner: %w", &LoadError{errHung.Error()})
	}})[0]
	if _, err := c.Get(afterTimeout(t, 10), "k"); !errors.As(err, new(*LoadError)) || runs != 1 {
		t.Errorf("got %v after %d runs", err, runs)
	}
}
