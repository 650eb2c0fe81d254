package harness

import (
	"context"
	"reflect"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/state/slots"
)

// Env returns the network and the clock that a node will use. A test may wrap or replace them.
func Env(c *cluster.Config) *node.Env { return node.Behind(c) }

// Begin is Start, but returns while the node is joining.
func Begin(ctx context.Context, cfg cluster.Config) (*cluster.Node, error) {
	Env(&cfg).JoinsLater = true
	return cluster.Start(ctx, cfg)
}

// Joined is closed when a node first serves.
func Joined(n *cluster.Node) <-chan struct{} { return node.Of(n).Joined() }

// TableReplaced is closed when a node gets its next table.
func TableReplaced(n *cluster.Node) <-chan struct{} {
	return node.Of(n).Members.View().Replaced
}

func slotsServed(n *cluster.Node) int { return node.Of(n).Slots.Served() }

// tableOf returns the digest of a node's table, and the number of active members in it.
func tableOf(n *cluster.Node) (digest uint64, active int) {
	table := node.Of(n).Members.View().Table
	return table.Digest, len(table.Active)
}

// connectedPeers returns to how many members a node has a connection.
func connectedPeers(n *cluster.Node) (count int) {
	for _, peer := range node.Of(n).Peers.All() {
		if peer.Connected() {
			count++
		}
	}
	return count
}

// NodeOf returns the node on which a cache was opened. The API has no way back to it.
func NodeOf[V any](c *cluster.Cache[V]) *cluster.Node {
	return (*cluster.Node)(reflect.ValueOf(c).Elem().FieldByName("n").UnsafePointer())
}

// KeyBackedUpBy returns a key of the cache "numbers" with that owner and that backup.
func (s *Simulation) KeyBackedUpBy(owner, backup *SimNode) string {
	v := node.Of(owner).Members.View()
	for _, key := range s.OwnedBy(owner, "numbers", 50) {
		if v.Table.Place(ring.SlotOf(ring.NewHasher("numbers").Hash(key)))[1] == node.Of(backup).ID {
			return key
		}
	}
	s.T.Fatal("no key has that backup")
	return ""
}

// Slack is how late a call may return, because a node's timers are not exact.
const Slack = 4 * slots.TickEvery
