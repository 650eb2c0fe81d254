package node

import (
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// settledAfter is the age at which a value no longer counts as often written.
const settledAfter = time.Minute

// wantsExtension reports whether a read asks for an extended lease. That costs a revoke at the key's next write, so it
// pays only if this node is likely to read the key again before.
func (n *Node) wantsExtension(o *op, now time.Duration) bool {
	if !n.cfg.ExtendsNear || o.want.Near <= protocol.NoLease {
		return false
	}
	if o.namespace.Counts.IsReadMostly(len(n.members.View().Table.Active), now) {
		return true
	}
	justEnded := n.store.NearVersion(o.ref())
	return justEnded != 0 && n.clock.Age(justEnded) >= settledAfter
}
