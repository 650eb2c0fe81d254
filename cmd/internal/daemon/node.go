package daemon

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"syscall"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/address"
)

// peerTries is how many ports after the gossip port startNode tries for the peer port.
const peerTries = 100

func startNode(ctx context.Context, cfg config, secrets []string, log *slog.Logger) (*cluster.Node, error) {
	c := cfg.Config
	c.Logger, c.Backups = log, cmp.Or(c.Backups, -1)
	if len(secrets) > 0 {
		c.Secret, c.OldSecrets = secrets[0], secrets[1:]
	}
	host, port, _ := net.SplitHostPort(c.Bind) // parseConfig has checked it
	gossip, _ := strconv.Atoi(port)
	if c.Client || c.Peer != "" || gossip == 0 {
		return cluster.Start(ctx, c)
	}
	for p := gossip + 1; p <= min(gossip+peerTries, 65535); p++ {
		c.Peer = net.JoinHostPort(host, strconv.Itoa(p))
		node, err := cluster.Start(ctx, c)
		if !address.IsErrno(err, syscall.EADDRINUSE) || !inUse(ctx, c.Peer) { // it may be the gossip port that is in use
			return node, err
		}
	}
	return nil, fmt.Errorf("-bind %s: none of the %d ports after it is free: give one with -peer", c.Bind, peerTries)
}

func inUse(ctx context.Context, addr string) bool {
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", addr)
	if err != nil {
		return address.IsErrno(err, syscall.EADDRINUSE)
	}
	_ = ln.Close()
	return false
}
