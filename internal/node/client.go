package node

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/retry"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// A client has the parts of a member, but is in no table. So every call goes to another node, on the
// way that a member's call takes. It has no near copies, and therefore needs no revokes and no clears.

// ownersDecide are the generations as a client's reads see them. It takes what an owner answers: what
// it knows of clears may come from a member that is gone.
type ownersDecide struct{ protocol.Generations }

func (ownersDecide) Of(uint32) protocol.Generation { return protocol.Generation{} }

// follow starts a client. It opens no port.
func (n *Node) follow() (err error) {
	n.authority.Awake(math.MaxInt64 / 2) // a pause cannot make it answer with an old value
	cfg := gossip.Config{
		Join: n.cfg.Join, Discover: n.discoverer(), Label: peers.Label(n.cfg.Cluster),
		History: n.cfg.history(), Resolver: n.cfg.Env.Resolver,
	}
	if n.cfg.Secret != "" {
		if cfg.Keys, err = gossipKeys(n.cfg.Secret, n.cfg.OldSecrets); err != nil {
			return err
		}
	}
	return n.members.Follower.Follow(cfg, n.cfg.Env.Dial)
}

// errBehind holds back a Set of a client until it knows whether the cache was cleared, see clearedWhileWaiting.
var errBehind = fmt.Errorf("cluster: no member has told this client of the latest clears: %w", wire.ErrNotSent)

// clearAtMember has a member clear a cache or invalidate a tag. If that member is lost, it asks
// another. Like a second Delete, a second clear at worst removes newer values.
func (n *Node) clearAtMember(ctx context.Context, ns *registry.Namespace, tag uint64, writeTimeout time.Duration) error {
	request := codec.AppendClear(nil, codec.Clear{Cache: []byte(ns.Name), Tag: tag, Seen: n.clock.Now()})
	when := n.timingFromNow(ctx, writeTimeout)
	var result error // of the last attempt
	gaveUp := n.repeat(ctx, when, new(retry.Past), func(when timing) outcome {
		result = n.check(ctx)
		if result != nil {
			return outcome{}
		}
		v := n.members.View()
		p := n.members.Follower.Coordinator()
		if p == nil {
			return outcome{retry.Attempt{Call: retry.Delete, Err: peers.ErrNoConnection}, v}
		}
		var a protocol.Answer
		err := n.ask(ctx, p, codec.KindClear, request, &a, when.left())
		if err != nil {
			result = callError(err, p.Name)
		} else {
			result = n.answerError(&a)
		}
		return outcome{retry.Attempt{Call: retry.Delete, Err: err, Status: a.Status}, v}
	})
	if gaveUp == nil {
		return result
	}
	if n.clock.Uptime() < when.deadline {
		return cmp.Or(n.check(ctx), gaveUp)
	}
	if err := n.members.Follower.Unserved(); err != nil {
		return fmt.Errorf("%w: %w: %w", ErrUnavailable, err, errTimeout)
	}
	return fmt.Errorf("%w: clearing: %w", ErrUnavailable, errTimeout)
}
