package cluster

import (
	"context"
	"fmt"
	"testing"

	"github.com/peercache/peercache/cluster/internal/hlc"
	"github.com/peercache/peercache/internal/protocol"
)

// BenchmarkJoinWithTags lets a third node join two that have 100,000 entries, and remember so many tags.
func BenchmarkJoinWithTags(b *testing.B) {
	for _, tags := range []int{0, 16_000, 250_000} {
		b.Run(fmt.Sprint(tags), func(b *testing.B) {
			nodes := startNodes(b, 2, nil)
			fillCache(b, openBytes(b, nodes[0], "c"), 100_000)
			version := hlc.At(nodes[0].clock.Wall())
			for _, n := range nodes {
				ns := n.caches.Get("c")
				for i := range tags {
					n.caches.Merge(protocol.Scope{Cache: ns.Number, Tag: ns.Tag(fmt.Sprint(i))}, protocol.Generation{Count: version + uint64(i)})
				}
			}
			for b.Loop() {
				n := startNode(b, "n3", nodes, nil)
				b.StopTimer()
				if err := n.Leave(context.Background()); err != nil {
					b.Fatal(err)
				}
				waitAgreed(b, nodes...)
				b.StartTimer()
			}
		})
	}
}
