// Package gate decides whether a call of the application may begin, how long it may take, and when it is tried
// again. It owns the flag that refuses all calls. It reads the membership view, the node's authority and the
// clock, and sends nothing.
package gate

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/client"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/state/authority"
)

// Config is what the package needs of the node.
type Config struct {
	Fence          int
	OwnMaxValue    int
	RequestTimeout time.Duration

	Authority *authority.Authority
	Clock     *hlc.Clock
	Follower  *client.Follower // nil on a member
	Members   *members.Members
	Tasks     *tasks.Group
}

// Gate checks and paces the calls of one node. All methods may be called from any goroutine.
type Gate struct {
	cfg  Config
	shut atomic.Bool // calls are refused
}

// New returns an open gate.
func New(cfg Config) *Gate { return &Gate{cfg: cfg} }

// Shut makes the gate refuse all further calls.
func (g *Gate) Shut() { g.shut.Store(true) }

func (g *Gate) IsShut() bool { return g.shut.Load() }

// ClosedOr returns err, the result of a removal, but replaces a failure with ErrClosed once the gate is shut. A node
// loses its quorum by leaving, and any other error would imply a background retry that the node can no longer make.
func (g *Gate) ClosedOr(err error) error {
	if err != nil && g.IsShut() {
		return failure.ErrClosed
	}
	return err
}

// MaxKey is the length of the longest key.
const MaxKey = codec.MaxKey

// Check returns an error for a call that cannot be made.
func (g *Gate) Check(ctx context.Context, keys ...string) error {
	if g.shut.Load() {
		return failure.ErrClosed
	}
	for _, key := range keys {
		if err := CheckKey(key); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%w: %w", failure.ErrUnavailable, err)
	}
	return nil
}

// CheckKey refuses a key that no cache can have.
func CheckKey(key string) error {
	if key == "" {
		return errors.New("cluster: the key is empty")
	}
	if len(key) > MaxKey {
		return failure.TooLarge("a key", len(key), MaxKey)
	}
	return nil
}

// MaxValue returns the current size limit for values: the lowest Config.MaxValue of this node and all members.
func (g *Gate) MaxValue() int { return min(g.cfg.OwnMaxValue, g.cfg.Members.View().MaxValue) }

// CheckValue returns an error if a value of that size exceeds the smallest MaxValue of any member.
func (g *Gate) CheckValue(size int) error {
	if longest := g.MaxValue(); size > longest {
		return fmt.Errorf("%w (Config.MaxValue, or the flag -max-value)", failure.TooLarge("a value", size, longest))
	}
	return nil
}

func CheckName(length int) error {
	if length == 0 {
		return errors.New("cluster: the name of a cache is empty")
	}
	if length > codec.MaxCacheName {
		return failure.TooLarge("a cache's name", length, codec.MaxCacheName)
	}
	return nil
}

// MaxTTL is practically forever. Adding it to a time does not overflow.
const MaxTTL = 100 * 365 * 24 * time.Hour

// QuorumError says why this node lacks its quorum.
func (g *Gate) QuorumError() error {
	if g.cfg.Fence > 0 {
		return failure.ErrFenced
	}
	if missing, voters := g.cfg.Members.CountMissing(); missing > 0 {
		return fmt.Errorf("%w: it misses %d of %d members", failure.ErrMinority, missing, voters)
	}
	return failure.ErrMinority
}

// Refusal returns an error if calls are to fail at once for lack of a quorum, and nil if they may proceed or wait. With
// Config.Fence they fail as soon as too few members answer. Without it, they fail once the node has been in a minority
// for a while (Members.StaysInMinority). A client refuses its calls when its members refuse theirs for that reason.
func (g *Gate) Refusal() error {
	if short := g.cfg.Follower.Minority(); short != nil {
		return fmt.Errorf("%w: the member that this client reaches misses %d of %d members", failure.ErrUnavailable, short.Missing, short.Voters)
	}
	if g.cfg.Authority.FencedOff() || g.cfg.Members.StaysInMinority() {
		return g.QuorumError()
	}
	return nil
}

// AwaitQuorum waits until the node has its quorum, as it must after a pause, for at most the timeout of a call. It
// returns an error if the quorum stays missing, and does so at once if Refusal does.
func (g *Gate) AwaitQuorum(ctx context.Context) error {
	ctx, cancel := requestctx.WithTimeout(ctx, g.Timeout(ctx))
	defer cancel()
	for g.cfg.Authority.LacksQuorum() {
		if g.Refusal() != nil || ctx.Err() != nil || g.cfg.Tasks.Context().Err() != nil {
			return g.QuorumError()
		}
		g.Await(ctx, g.cfg.Members.View(), FirstRetry)
	}
	return nil
}
