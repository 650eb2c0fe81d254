package node

import (
	"math"

	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/protocol"
)

// A client has the parts of a member, but is in no table. So every call goes to another node, on the
// way that a member's call takes. It has no near copies, and therefore needs no revokes and no clears.

// ownersDecide are the generations as a client's reads see them. It takes what an owner answers: what
// it knows of clears may come from a member that is gone.
type ownersDecide struct{ protocol.Generations }

func (ownersDecide) Of(uint32) protocol.Generation { return protocol.Generation{} }

// follow starts a client. It opens no port.
func (n *Node) follow() error {
	n.Authority.Awake(math.MaxInt64 / 2) // a pause cannot make it answer with an old value
	cfg, err := n.gossipConfig()
	if err != nil {
		return err
	}
	return n.Follower.Follow(cfg, n.Config.Env.Dial)
}

// shortage returns an error if this node has too few members. Call it only after the node has joined.
func (n *Node) shortage() error {
	if n.Config.Client {
		return n.Follower.Shortage()
	}
	return n.joiner.Shortage()
}

// onConnected is told when a member has a connection.
func (n *Node) onConnected(p *peers.Peer) {
	if n.Config.Client {
		n.Follower.OnConnected(p)
	} else {
		n.Members.OnConnected(p)
	}
	n.services.changed()
}
