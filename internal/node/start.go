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

// Start starts a node and returns when it serves. ctx must have a deadline. Start gives up at stuckAt unless the join makes
// progress. See cluster.Start.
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
		n.Tasks.Go(func(ctx context.Context) { _ = n.join(ctx) }) // ends with the node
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
	dataDir, err := cfg.openDataDir(cfg.Named)
	if err != nil {
		return nil, err
	}
	n, err := newNode(cfg, dataDir)
	if err != nil {
		dataDir.Close()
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
	if n.Config.Client {
		return n.follow()
	}
	listen := n.Config.Env.Listen
	if listen == nil {
		listen = new(net.ListenConfig).Listen
	}
	ln, err := listen(ctx, "tcp", n.Config.Peer)
	if err != nil {
		return fmt.Errorf("cluster: Peer %s: %w", n.Config.Peer, err)
	}
	at, err := n.Config.advertised(ctx)
	if err != nil {
		_ = ln.Close()
		return err
	}
	peer := at.peerAddr(ln)
	n.Members.SetPeerAddr(peer)
	if n.listener, err = n.Peers.Listen(ln, n.reach.OnAccepted); err != nil {
		_ = ln.Close()
		return err
	}
	cfg, err := n.gossipConfig()
	if err != nil {
		return err
	}
	cfg.Bind, cfg.Advertise, cfg.Transport = n.Config.Bind, at.gossip.String(), n.Config.Env.Transport
	if at.guessed {
		cfg.Readvertise = address.ChooseFor
	}
	if n.Gossip, err = n.Members.StartGossip(cfg); err != nil {
		return err
	}
	n.Tasks.Go(n.Journal.Follow)           // ends with the node
	n.Tasks.Go(func(ctx context.Context) { // ends with the node
		n.alarm.Run(ctx, n.Clock.Uptime, slots.TickEvery, func() {
			n.Config.Env.Stall()
			n.Slots.Tick(n.Clock.Uptime())
			n.Members.Tick()
			n.waves.Tick(n.Clock.Uptime())
		})
	})
	return nil
}

// gossipConfig returns the settings of gossip that members and clients share.
func (n *Node) gossipConfig() (cfg gossip.Config, err error) {
	cfg = gossip.Config{Join: n.Config.Join, Discover: n.discoverer(), Label: peers.Label(n.Config.Cluster), Resolver: n.Config.Env.Resolver}
	if n.Config.Cluster == "" { // a cluster with a name needs no history to tell itself from other clusters
		cfg.History = new(gossip.History)
	}
	if n.Config.Secret != "" {
		cfg.Keys, err = GossipKeys(n.Config.Secret, n.Config.OldSecrets)
	}
	return cfg, err
}

// join returns when the node serves.
func (n *Node) join(ctx context.Context) error {
	join := n.joiner.Join
	if n.Config.Client {
		join = n.Follower.AwaitTable
	}
	if err := join(ctx); err != nil {
		return err
	}
	n.logServing() // log before closing joined, so that "serving" comes before any "leaving"
	close(n.joined)
	return nil
}
