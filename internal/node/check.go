package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/requestctx"
)

// MaxKey is the length of the longest key.
const MaxKey = codec.MaxKey

// check returns an error for a call that cannot be made.
func (n *Node) check(ctx context.Context, keys ...string) error {
	if n.shut.Load() {
		return failure.ErrClosed
	}
	for _, key := range keys {
		if key == "" {
			return errors.New("cluster: the key is empty")
		}
		if len(key) > MaxKey {
			return failure.TooLarge("a key", len(key), MaxKey)
		}
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%w: %w", failure.ErrUnavailable, err)
	}
	return nil
}

// MaxValue is documented at cluster.Node.MaxValue.
func (n *Node) MaxValue() int { return min(n.cfg.MaxValue, n.members.View().MaxValue) }

// checkValue refuses a value that not all members keep.
func (n *Node) checkValue(size int) error {
	if longest := n.MaxValue(); size > longest {
		return fmt.Errorf("%w (Config.MaxValue, or the flag -max-value)", failure.TooLarge("a value", size, longest))
	}
	return nil
}

func checkName(length int) error {
	if length == 0 {
		return errors.New("cluster: the name of a cache is empty")
	}
	if length > codec.MaxCacheName {
		return failure.TooLarge("a cache's name", length, codec.MaxCacheName)
	}
	return nil
}

// maxTTL is practically forever. Adding it to a time does not overflow.
const maxTTL = 100 * 365 * 24 * time.Hour

// quorumError says why this node lacks its quorum.
func (n *Node) quorumError() error {
	if n.cfg.Fence > 0 {
		return failure.ErrFenced
	}
	return failure.ErrMinority
}

// awaitQuorum returns an error if the node lacks its quorum. After a pause it first waits for that, as long as a call may.
func (n *Node) awaitQuorum(ctx context.Context) error {
	ctx, cancel := requestctx.WithTimeout(ctx, n.timeout(ctx))
	defer cancel()
	for n.authority.LacksQuorum() {
		if n.authority.FencedOff() || ctx.Err() != nil || n.tasks.Context().Err() != nil {
			return n.quorumError()
		}
		n.await(ctx, n.members.View(), firstRetry)
	}
	return nil
}
