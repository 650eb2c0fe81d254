package lock

import (
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/state/authority"
)

// quorum is the quorum lease of a locker's node.
type quorum struct {
	isSet     bool
	authority *authority.Authority
	members   *members.Members
}

func quorumOf(n *cluster.Node) quorum {
	parts := node.Of(n)
	return quorum{isSet: parts.Config.Fence > 0, authority: parts.Authority, members: parts.Members}
}

// leftSince returns how long the lease still covers a lock that was read after so many lapses.
func (q quorum) leftSince(before uint64) time.Duration {
	left, lapses := q.authority.LockLease()
	if lapses != before {
		return 0
	}
	return left
}

// watchQuorum ends the context with the lease. A new table may shorten that.
func (k *Lock) watchQuorum() {
	q := k.claim.quorum
	for k.Context().Err() == nil {
		replaced := q.members.View().Replaced
		select {
		case <-time.After(min(q.leftSince(k.lapses), time.Second)): // the lease may not know of that view yet
		case <-replaced:
		case <-k.ctx.Done():
		}
	}
}
