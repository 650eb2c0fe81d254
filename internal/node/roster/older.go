package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// versionsOf returns what compat.ForTable needs of these records.
func versionsOf(records []*Record) (list []compat.Record) {
	for _, r := range records {
		list = append(list, compat.Record{ID: r.ID, Name: r.Name, Speaks: r.Speaks})
	}
	return list
}

// BackupLimit returns the most backups that a table with this member can have.
func (r *Record) BackupLimit() int {
	if compat.ForPeer(r.Speaks).HasMoreBackups() {
		return MaxBackups
	}
	return compat.OldMaxBackups
}

// BackupLimit returns the most backups that all these members allow. Joining ones do not count.
func BackupLimit(members []Record) int {
	limit := MaxBackups
	for i := range members {
		if members[i].InTable() {
			limit = min(limit, members[i].BackupLimit())
		}
	}
	return limit
}

// A member before protocol 5.5 has no patience: it goes on alone after a few seconds. Beside such a member, this node
// follows the same rules, so that both make the same tables at the same time.

// knowsOlder reports whether a member is older than protocol 5.5.
func (r *Roster) knowsOlder() bool { return r.anyOther((*other).isOlder) || r.self.isOlder() }

func (r *Record) isOlder() bool { return !compat.ForPeer(r.Speaks).HasPatience() }

// impatientLimit returns the silence after which a node without patience drops a member.
func (r *Roster) impatientLimit(times *timing.Cluster, silentMembers int) time.Duration {
	switch {
	case r.stop.number != 0 && r.stoppedLong() && !r.stop.witnessed:
		return max(times.Failover, timing.Default) + timing.Default
	case r.stop.number != 0 || silentMembers > 1:
		return times.Lease
	}
	return times.Silence
}

// pausedBesideOlder reports whether an older member may have served during this node's pause.
func (r *Roster) pausedBesideOlder() bool {
	return r.knowsOlder() || slices.ContainsFunc(r.stop.members, (*other).isOlder)
}

// outdatedBesideOlder reports whether members may have served slots without this node. An older one does not keep
// all that a merge needs, so this node drops its copies then.
func (r *Roster) outdatedBesideOlder() bool {
	gone := func(m protocol.Member) bool { return m != r.self.ID && r.others[m] == nil }
	return r.nextTable.replaced || slices.ContainsFunc(r.table.Active, gone)
}
