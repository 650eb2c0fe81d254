package cluster

import (
	"context"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/peers"
	"github.com/peercache/peercache/internal/protocol"
)

// writeThere writes a key at another member.
func (n *Node) writeThere(ctx context.Context, p *peers.Peer, o *op, w *protocol.WriteCall, a *protocol.Answer, atMost time.Duration) error {
	buf := n.buffers.Take()
	defer n.buffers.Give(buf)
	if err := n.encodeWrite(buf, p, o, w); err != nil {
		return err
	}
	b, err := p.Call(ctx, o.kind, *buf, atMost)
	if err != nil {
		return err
	}
	return n.decodeWritten(b, a, p)
}

// encodeWrite makes *buf the request of a write, if that member can execute it.
func (n *Node) encodeWrite(buf *[]byte, p *peers.Peer, o *op, w *protocol.WriteCall) error {
	if w.Reports {
		if err := mayReport(p); err != nil {
			return err
		}
	}
	if err := o.mayDecide(w, p); err != nil {
		return err
	}
	if err := n.stamp(o, w, p); err != nil {
		return err
	}
	*buf = codec.AppendWrite((*buf)[:0], o.namespace.Name, o.key, w)
	return nil
}

// decodeWritten reads a member's answer to a write.
func (n *Node) decodeWritten(b []byte, a *protocol.Answer, p *peers.Peer) error {
	err := n.decodeAnswer(b, a, p.ID)
	if err == nil && a.Status == protocol.Written {
		n.clock.Observe(a.Version) // a later deletion needs a higher version, see protocol.Shared.End
	}
	return err
}
