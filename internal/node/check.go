package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/internal/node/codec"
)

// MaxKey is the length of the longest key.
const MaxKey = codec.MaxKey

// check returns an error for a call that cannot be made.
func (n *Node) check(ctx context.Context, keys ...string) error {
	if n.shut.Load() {
		return ErrClosed
	}
	for _, key := range keys {
		if key == "" {
			return errors.New("cluster: the key is empty")
		}
		if len(key) > MaxKey {
			return tooLarge("a key", len(key), MaxKey)
		}
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return nil
}

// MaxValue is documented at cluster.Node.MaxValue.
func (n *Node) MaxValue() int { return min(n.cfg.MaxValue, n.members.View().MaxValue) }

// checkValue refuses a value that not all members keep.
func (n *Node) checkValue(size int) error {
	if longest := n.MaxValue(); size > longest {
		return fmt.Errorf("%w (Config.MaxValue, or the flag -max-value)", tooLarge("a value", size, longest))
	}
	return nil
}

func checkName(length int) error {
	if length == 0 {
		return errors.New("cluster: the name of a cache is empty")
	}
	if length > codec.MaxCacheName {
		return tooLarge("a cache's name", length, codec.MaxCacheName)
	}
	return nil
}

func tooLarge(what string, given, limit int) error {
	return fmt.Errorf("%w: %s of %d bytes is over the limit of %d", ErrTooLarge, what, given, limit)
}
