//go:build long

package node_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
)

// BenchmarkJoinWithTags lets a third node join two that have 100,000 entries, and remember so many tags.
func BenchmarkJoinWithTags(b *testing.B) {
	for _, tags := range []int{0, 16_000, 250_000} {
		b.Run(fmt.Sprint(tags), func(b *testing.B) {
			nodes := harness.StartNodes(b, 2, nil)
			harness.FillCache(b, harness.OpenBytes(b, nodes[0], "c"), 100_000)
			version := hlc.At(node.Of(nodes[0]).Inside().Clock.Wall())
			for _, n := range nodes {
				ns := node.Of(n).Inside().Caches.Get("c")
				for i := range tags {
					node.Of(n).Inside().Caches.Merge(protocol.Scope{Cache: ns.Number, Tag: ns.Tag(fmt.Sprint(i))}, protocol.Generation{Count: version + uint64(i)})
				}
			}
			for b.Loop() {
				n := harness.StartNode(b, "n3", nodes, nil)
				b.StopTimer()
				if err := n.Leave(context.Background()); err != nil {
					b.Fatal(err)
				}
				harness.WaitAgreed(b, nodes...)
				b.StartTimer()
			}
		})
	}
}
