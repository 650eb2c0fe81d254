package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/peercache/peercache/internal/address"
	"github.com/peercache/peercache/internal/node"
)

// Node is one member of the cluster, or a client of it, inside the application. All its methods
// may be called from any goroutine.
type Node struct {
	nodeRef
}

// nodeRef lets node.Of find the node behind a Node. Its name keeps it out of the API.
type nodeRef = node.Handle

// Start starts a node and returns when it serves. Without Join and Discover that is at once.
// With Join it first finds the others and takes over its share. If none of them runs, or their
// name does not exist, it starts alone after JoinWait. It waits 5 s for an address that accepts
// connections and hangs up, as a proxy does for a node that has not started.
//
// Start returns an error if a member refuses the node and no other lets it in, if one accepts
// connections but does not answer, or if the DNS server or Discover fails. The error has the result for each
// entry of Join. A majority of starting nodes first waits a few seconds for a refuser to exit.
// A client returns when it has the members' table, and never starts alone.
//
// ctx bounds only the start. Start gives up after 30 s without progress, and its error says what was slow. While
// entries keep arriving, it may take 10 minutes more. A DataDir adds DataWait to both times.
// A node that gives up hands back what it has taken over, as Leave does. It does so even after ctx has ended, because it may have the only copies.
// After an error nothing is left running.
func Start(ctx context.Context, cfg Config) (*Node, error) {
	stuckAt := time.Now().Add(cfg.startTime())
	ctx, cancel := context.WithDeadline(ctx, stuckAt.Add(node.ProgressFor))
	defer cancel()
	n, err := start(ctx, cfg, stuckAt)
	if errors.Is(err, ErrName) && cfg.Name == "" && cfg.DataDir != "" { // the name is from a copy of another node's directory
		cfg.Name = defaultName()
		return start(ctx, cfg, stuckAt)
	}
	return n, err
}

func start(ctx context.Context, cfg Config, stuckAt time.Time) (*Node, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	complete, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	settings := complete.forNode()
	settings.ExtendsNear = cfg.NearTTL == 0
	settings.Named = cfg.Name != ""
	n, err := node.Start(ctx, settings, stuckAt)
	if !cfg.Client && isPreforkChild() {
		if address.IsErrno(err, syscall.EADDRINUSE) {
			return nil, fmt.Errorf("%w; %s", err, preforkAdvice)
		}
		complete.Logger.Warn("cluster: " + preforkAdvice)
	}
	if address.IsErrno(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("%w; %s", err, clientAdvice)
	}
	if err != nil {
		return nil, err
	}
	return &Node{node.HandleOf(n)}, nil
}

const clientAdvice = "a command or job beside a running node needs no port if it joins as a client: set Config.Client (PEERCACHE_CLIENT=on)"

const preforkAdvice = "this process is a child of Fiber's prefork: set Config.Client in the children, and let them join the parent's node (docs/frameworks.md#fiber)"

// isPreforkChild reports whether Fiber or fasthttp has started this process as one of several with the same Config.
func isPreforkChild() bool {
	return os.Getenv("FIBER_PREFORK_CHILD") == "1" || os.Getenv("FASTHTTP_PREFORK_CHILD") == "1"
}

// Name returns the node's name.
//
//go:noinline
func (n *Node) Name() string {
	return node.Of(n).Name() // if inlined, it would show callers the type that node.Handle hides
}

// GossipAddr returns the address that the node listens on for gossip. A client has none.
func (n *Node) GossipAddr() string {
	return node.Of(n).GossipAddr()
}

// PeerAddr returns the address that the node listens on for other nodes. A client has none.
func (n *Node) PeerAddr() string {
	return node.Of(n).PeerAddr()
}

// Ready returns nil while the node takes its full part. Otherwise it says why not: the node
// is joining, leaving or closed, or too few members answer for
// Config.Fence. It may also have found fewer members than Config.MinMembers, or be alone because the
// others keep refusing it. Or other nodes cannot reach it at the addresses that it advertises, see
// Config.Advertise. It takes some seconds to find that out. A client is ready while a member serves it.
//
// A lone node is not ready if every seed has characters that no host name has, as in "${PEERS}", or one has only those, as in
// "{{ peers }}". Nor is it ready if it listens on loopback and a seed is on another host. An unresolved name alone leaves it ready.
//
// A node without the fence stays ready while it waits for silent members, so that a rush does not take all replicas out of
// the load balancer. With the fence or without Config.Patience, it is not ready for a moment after a pause.
func (n *Node) Ready() error {
	return node.Of(n).Ready()
}

// SetSecrets replaces Config.Secret and Config.OldSecrets while the node runs. Two nodes can
// talk if they have one secret in common. So change the secret in two rounds: first give each
// node the new secret, with the old one in old. When all nodes have that, give each the new
// secret alone. The node then closes its connections to peers that know only the old one.
func (n *Node) SetSecrets(secret string, old ...string) error {
	return node.Of(n).SetSecrets(secret, old...)
}

// OnLeave makes Leave call f before the node refuses calls. That is after the handover, or before it on the
// last node. A server that passes requests on to the node can finish them there, and close its connections.
//
// All such functions run at the same time. Leave waits for them until their context ends. If all other
// members have left meanwhile, no call can succeed, and the context has ended already. Close calls none.
//
// The returned function takes f back.
func (n *Node) OnLeave(f func(ctx context.Context)) (remove func()) {
	return node.Of(n).OnLeave(f)
}

// Leave hands this node's entries over to the others, says goodbye and closes the node. The
// node answers calls until the others have everything. After that its methods return
// ErrClosed, and its entries are freed.
//
// Leave returns when the node's addresses are free, so that its successor can start, or when
// ctx ends (after 30 s at most). It waits up to 500 ms more for the entries to be freed.
// Its error says what was not handed over. Some goroutines may still be ending: Close waits
// for them. Leave may be called several times and from any goroutine. Only the first call's
// ctx bounds the work.
//
// Give it a context of its own with a timeout. The context that told the application to
// stop has ended, so with that one nothing is handed over. If the node gives up entries, it logs
// how many. So does the last node of a cluster, whose Leave returns nil.
//
// A node is not the last one while other members are silent and Config.Patience lasts. It goes on serving until one is
// back, and returns an error if its time ends first.
//
// With Config.DataDir, the node first serves on for about 2 s, but for a quarter of its time at most. If all
// members are told to leave meanwhile, each saves its entries instead. Saving may take for as long as ctx allows, also
// beyond the 30 s. The error says if it failed, or was not over when ctx ended. In that case the save goes on: Close
// waits for it, and so does a second call of Leave, which returns its result.
//
// First of all, Leave sends the saves that session stores have in the background, for half of its time at most.
// In that time it also finishes failed removals (see Cache.Delete). Its error says if any of this is left.
// A client has nothing else to hand over. It closes after the functions of OnLeave.
func (n *Node) Leave(ctx context.Context) error {
	return node.Of(n).Leave(ctx)
}

// Close stops the node at once, without handing anything over. It frees the entries, also if the
// application keeps the Node or a Cache. It is safe to call it several times.
func (n *Node) Close() error {
	return node.Of(n).Close()
}
