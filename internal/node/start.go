package node

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/config/address"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/state/slots"
)

// Start starts a node and returns when it serves. ctx must have a deadline. Without progress it gives up at stuckAt. See
// cluster.Start.
func Start(ctx context.Context, cfg Config, stuckAt time.Time) (*Node, error) {
	opening, cancel := context.WithDeadline(ctx, stuckAt)
	defer cancel()
	n, err := listen(opening, cfg)
	if err != nil {
		return nil, err
	}
	if err := requestctx.Check(); err != nil {
		n.log.Warn("cluster: with this version of Go, a loader may see another request's values in a web framework's context: upgrade peercache", "err", err)
	}
	if cfg.Env.JoinsLater {
		n.tasks.Go(func(ctx context.Context) { _ = n.join(ctx) }) // ends with the node
		return n, nil
	}
	joining, cancel := handoverTime(ctx)
	defer cancel()
	joining, cancel = n.whileJoinProgresses(joining, stuckAt)
	err = n.join(joining)
	cancel()
	if err != nil {
		n.undoJoin(ctx)
		_ = n.Close()
		return nil, err
	}
	return n, nil
}

// listen makes a node that listens and looks for others, and is yet to join them.
func listen(ctx context.Context, cfg Config) (*Node, error) {
	folder, err := cfg.openFolder(cfg.Named)
	if err != nil {
		return nil, err
	}
	n, err := newNode(cfg, folder)
	if err != nil {
		folder.Close()
		return nil, err
	}
	if err := n.open(ctx); err != nil {
		_ = n.Close()
		return nil, err
	}
	return n, nil
}

// open binds the ports and starts the node's goroutines.
func (n *Node) open(ctx context.Context) error {
	if n.cfg.Client {
		return n.follow()
	}
	listen := n.cfg.Env.Listen
	if listen == nil {
		listen = new(net.ListenConfig).Listen
	}
	ln, err := listen(ctx, "tcp", n.cfg.Peer)
	if err != nil {
		return fmt.Errorf("cluster: Peer %s: %w", n.cfg.Peer, err)
	}
	at, err := n.cfg.advertised(ctx)
	if err != nil {
		_ = ln.Close()
		return err
	}
	peer := at.peerAddr(ln)
	n.members.SetPeerAddr(peer)
	if n.listener, err = n.peers.Listen(ln, n.reach.OnAccepted); err != nil {
		_ = ln.Close()
		return err
	}
	cfg := gossip.Config{
		Bind: n.cfg.Bind, Advertise: at.gossip.String(), Join: n.cfg.Join, Label: peers.Label(n.cfg.Cluster),
		History: n.cfg.history(), Transport: n.cfg.Env.Transport, Resolver: n.cfg.Env.Resolver, Discover: n.discoverer(),
	}
	if at.guessed {
		cfg.Readvertise = address.ChooseFor
	}
	if n.cfg.Secret != "" {
		if cfg.Keys, err = gossipKeys(n.cfg.Secret, n.cfg.OldSecrets); err != nil {
			return err
		}
	}
	if n.gossip, err = n.members.StartGossip(cfg); err != nil {
		return err
	}
	n.tasks.Go(n.Journal.Follow)           // ends with the node
	n.tasks.Go(func(ctx context.Context) { // ends with the node
		n.alarm.Run(ctx, n.clock.Uptime, slots.TickEvery, func() {
			n.cfg.Env.Stall()
			n.slots.Tick(n.clock.Uptime())
			n.members.Tick()
			n.waves.Tick(n.clock.Uptime())
			n.events.handedOver(n.slots.HandedOver())
		})
	})
	return nil
}

// history returns what tells this cluster from others, or nil if its name does that.
func (c Config) history() *gossip.History {
	if c.Cluster != "" {
		return nil
	}
	return new(gossip.History)
}

// join returns when the node serves.
func (n *Node) join(ctx context.Context) error {
	join := n.joiner.Join
	if n.cfg.Client {
		join = n.follower.AwaitTable
	}
	if err := join(ctx); err != nil {
		return err
	}
	n.logServing() // first: a node that leaves says so only after it
	close(n.joined)
	return nil
}
