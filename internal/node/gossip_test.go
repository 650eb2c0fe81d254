//go:build long

package node_test

import (
	"bytes"
	"encoding/binary"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A node uses a bounded amount of memory for what another one gossips about its caches.
func TestGossipedStateTakesLittleMemory(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		const size = 4 << 20
		n := harness.StartNode(t, "n1", nil, nil)
		if err := harness.OpenBytes(t, n, "c").Set(t.Context(), "k", []byte("v")); err != nil {
			t.Fatal(err)
		}
		generation := append([]byte{1, 'c', 0}, make([]byte, 8)...)
		generations := binary.AppendUvarint(nil, size/uint64(len(generation)))
		generations = append(generations, bytes.Repeat(generation, size/len(generation))...)
		cache := append(codec.AppendDuration([]byte{1, 'c'}, time.Hour), 1, 0) // it has a loader, and no codec
		opened := append(codec.AppendString([]byte{0}, "n2"), bytes.Repeat(cache, size/len(cache))...)
		for name, state := range map[string][]byte{"generations": generations, "opened": opened} {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			node.Of(n).Inside().Members.OnGossipState(state)
			runtime.ReadMemStats(&after)
			if used := after.TotalAlloc - before.TotalAlloc; used > size {
				t.Errorf("%s: %d MiB were allocated for %d", name, used>>20, size>>20)
			}
		}
	})
}

// A member stays as long as it answers. That holds even if gossip was told that it left, and has
// no room to let it in again.
func TestMemberStaysWithoutGossip(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 3, nil)
		own := node.Of(nodes[1]).Inside().Members.Self()
		goodbye := gossip.Event{Kind: gossip.Left, Member: gossip.Member{ID: members.GossipID(&own), Addr: own.Gossip, Meta: own.Append(nil, node.Of(nodes[1]).Inside().Peers.Credentials())}}
		node.Of(nodes[0]).Inside().Members.OnGossip(goodbye)
		node.Of(nodes[2]).Inside().Members.OnGossip(goodbye)
		for range 60 {
			time.Sleep(time.Second)
			for _, n := range nodes {
				if !slices.Contains(node.Of(n).Inside().Members.View().Table.Active, own.ID) {
					t.Fatalf("%s has dropped it", n.Name())
				}
			}
		}
		_ = nodes[1].Close()
		time.Sleep(5 * time.Second)
		harness.WaitAgreed(t, nodes[0], nodes[2])
	})
}
