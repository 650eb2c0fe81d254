package members

import (
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/authority"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/protocol"
)

const (
	// lostCountFor is how long a node stays exposed (see exposure) after it has lost members, because a network partition
	// shrinks the routing table before it ends the quorum.
	lostCountFor = time.Minute
	// longestDeploy is how long a cluster may have too many members for its Backups, as during a deploy, before a warning.
	longestDeploy = 10 * time.Minute
)

// exposure tracks whether the node is exposed: the cluster has more members than Fence plus Backups, so that a quorum may
// lack all copies of an entry. See authority/locks.go.
type exposure struct {
	m         *Members
	lostUntil time.Duration // the node stays exposed until then because of lost members; Members.mu guards it

	// Only Tick uses these.
	coveredAt time.Duration // the last time at which the cluster had as many backups as advised
	warned    bool
}

// backupsNeeded returns how many backups it takes for every quorum to have a copy of every entry, or 0 without Fence.
func (x *exposure) backupsNeeded(v *View) int {
	if x.m.cfg.Fence == 0 {
		return 0
	}
	return len(v.Table.Members) - x.m.cfg.Fence
}

// noteView returns until when a quorum may lack all copies of an entry, once next replaces old.
func (x *exposure) noteView(old, next *View) (until time.Duration) {
	isLost := func(id protocol.Member) bool { return !next.Has(id) && !next.HasLeft(id) }
	if old.Backups < x.backupsNeeded(old) && slices.ContainsFunc(old.Table.Members, isLost) {
		x.lostUntil = x.m.cfg.Clock.Uptime() + lostCountFor
	}
	if next.Backups < x.backupsNeeded(next) {
		return authority.Forever
	}
	return x.lostUntil
}

// warnOnce logs a warning, once, if the cluster has had too few backups for its Fence for longestDeploy, and this node
// holds shared entries of the application.
func (x *exposure) warnOnce(now time.Duration) {
	cfg, v := &x.m.cfg, x.m.View()
	needed := x.backupsNeeded(v)
	advised := min(needed, roster.MaxBackups)
	if advised <= max(v.Backups, cfg.Backups) {
		x.coveredAt = now
	}
	isShared := func(ns *registry.Namespace) bool { return !registry.IsOwn(ns.Name) && cfg.Caches.HasEntries(ns) }
	if x.warned || now < x.coveredAt+longestDeploy || !slices.ContainsFunc(cfg.Caches.All(), isShared) {
		return
	}
	x.warned = true
	effect := "prevent that"
	if advised < needed {
		effect = "make that rarer"
	}
	cfg.Log.Warn("cluster: too few Backups for Fence: a partition can cut off all copies of an entry, so that a counter restarts or a lock is lost: raise -backups (Config.Backups) and the memory to "+effect,
		"members", len(v.Table.Members), "fence", cfg.Fence, "backups", v.Backups, "advised_backups", advised,
		"extra_memory", fmt.Sprint(100*(advised-v.Backups)/(v.Backups+1), "%"))
}
