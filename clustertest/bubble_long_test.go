//go:build long

package clustertest_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

func TestSimAnHourPassesInABubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := clustertest.Start(t, 2)
		options := cluster.Options[string]{TTL: time.Hour}
		writer, reader := open(t, nodes[0], options), open(t, nodes[1], options)
		if err := writer.Set(t.Context(), "k", "v"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour - time.Second)
		if v, err := reader.Get(t.Context(), "k"); v != "v" {
			t.Errorf("before its end: %q, %v", v, err)
		}
		time.Sleep(2 * time.Second)
		if v, err := reader.Get(t.Context(), "k"); !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("after its end: %q, %v", v, err)
		}
	})
}

// The bubble ends only if no goroutine is left.
func TestPausedNodesCanBeClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := clustertest.Start(t, 3)
		clustertest.Pause(t, nodes[2])
		time.Sleep(time.Second)
		if err := nodes[2].Close(); err != nil {
			t.Error(err)
		}
		clustertest.Pause(t, nodes[2])
		time.Sleep(5 * time.Second)
		wantMembers(t, 2, nodes[:2]...)
		clustertest.Pause(t, nodes[1])
		time.Sleep(time.Second)
	})
}

func TestPauseFailsCallsOnlyWithProductionsTimeout(t *testing.T) {
	for _, isShort := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			nodes := clustertest.Start(t, 3, func(c *cluster.Config) {
				if isShort {
					c.RequestTimeout = time.Second
				}
			})
			c := open(t, nodes[0], cluster.Options[string]{})
			key := "k"
			for nodes[0].Where(c.Name(), key).Owner != nodes[2].Name() {
				key += "k"
			}
			clustertest.Pause(t, nodes[2])
			if err := c.Set(t.Context(), key, "v"); (err != nil) != isShort {
				t.Errorf("with a short timeout %v, Set returns %v", isShort, err)
			}
		})
	}
}
