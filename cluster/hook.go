package cluster

import (
	"context"

	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/internal/hook"
)

func init() { hook.Cluster = hooks{} }

// hooks is all that the test harness can do beyond the public API.
type hooks struct{}

func (hooks) Env(config any) *hook.Env  { return &config.(*Config).env }
func (hooks) Probe(node any) hook.Probe { return probe{node.(*Node)} }
func (hooks) NewRings() any             { return new(ring.Recent) }

func (hooks) Begin(ctx context.Context, config any) (any, error) {
	n, err := listen(ctx, config.(Config))
	if err == nil {
		n.tasks.Go(func(ctx context.Context) { _ = n.join(ctx) }) // ends with the node
	}
	return n, err
}

type probe struct{ n *Node }

func (p probe) Joined() <-chan struct{} { return p.n.joined }
func (p probe) Served() int             { return p.n.slots.Served() }

func (p probe) Table() (digest uint64, active int) {
	table := p.n.members.View().Table
	return table.Digest, len(table.Active)
}

func (p probe) Connected() (count int) {
	for _, peer := range p.n.peers.All() {
		if peer.Connected() {
			count++
		}
	}
	return count
}
