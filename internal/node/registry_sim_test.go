//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Nodes keep a bounded number of cache names. Reads of empty caches add none, on no node, even while
// slots change hands. Entries are found all the same.
func TestSimReadsAddNoCacheNames(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Cluster(2)
		before := len(node.Of(s.All()[0]).Inside().Caches.All())
		ctx := context.Background()
		read := func(n *harness.SimNode, from, to int) {
			for i := from; i < to; i++ {
				c := harness.OpenBytes(t, n.Node, fmt.Sprint("unheard of ", i))
				if _, err := c.Get(ctx, "k"); !errors.Is(err, cluster.ErrNotFound) {
					t.Errorf("Get: %v", err)
				}
				if i%100 > 0 {
					continue
				}
				if got, err := c.GetMany(ctx, []string{"a", "b", "c", "d", "e", "f"}); len(got) > 0 || err != nil {
					t.Errorf("GetMany: %v, %v", got, err)
				}
			}
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			read(s.All()[0], 0, codec.MaxCaches)
		}()
		s.Join("n3")
		<-done
		read(s.All()[2], codec.MaxCaches, codec.MaxCaches+100)
		for _, n := range s.All() {
			if known := len(node.Of(n).Inside().Caches.All()); known > before {
				t.Errorf("%s has taken in %d names", n.Name(), known-before)
			}
		}

		writer := harness.OpenBytes(t, s.All()[0].Node, "written")
		var readers []*cluster.Cache[[]byte]
		for _, n := range s.All() {
			readers = append(readers, harness.OpenBytes(t, n.Node, "written"))
		}
		for i := range 30 {
			if err := writer.Set(ctx, fmt.Sprint("k", i), []byte("v")); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 30 {
			for _, c := range readers {
				for _, want := range []string{"", "near"} { // of what another node owns the second read is a near copy
					item, err := c.Read(ctx, fmt.Sprint("k", i))
					if from := item.Source.String(); err != nil || string(item.Value) != "v" || want != "" && from != "near" && from != "owned" && from != "backup" {
						t.Errorf("%s: %q from %v, %v", harness.NodeOf(c).Name(), item.Value, from, err)
					}
				}
			}
		}
	})
}
