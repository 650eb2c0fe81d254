package members

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/timing"
)

// Some settings should be the same on all nodes (roster.Settings, opened.go). Each node
// logs the differences that it finds.

// difference is a setting that is not the same on two members.
type difference struct {
	member, setting string
	cache           string // whose Options differ; empty: Config does
	theirs, own     any
	counts          string // which of the two has effect
}

// compareSettings logs how a member's settings differ from this node's. A member with this
// node's name is an earlier run of it: gossip may still list one whose start failed.
func (m *Members) compareSettings(o *roster.Record) {
	if o.Name == m.Name {
		return
	}
	backupsInForce := "the higher"
	if m.Backups > o.BackupLimit() {
		backupsInForce = fmt.Sprint(o.BackupLimit(), " while that member runs an older version")
	}
	failoverInForce := "the larger"
	if !compat.ForPeer(o.Speaks).HasFailover() {
		failoverInForce = "neither while that member runs an older version"
	}
	m.logDifferences([]difference{
		{o.Name, "Backups", "", o.Backups, m.Backups, backupsInForce},
		{o.Name, "MaxValue", "", o.MaxValue, m.MaxValue, "the lower"},
		{o.Name, "Fence", "", o.Fence, m.Fence, "each on its own node"},
		{o.Name, "Failover", "", timing.Wanted(o.Failover, 0), timing.Wanted(m.Failover, 0), failoverInForce},
	})
}

// loggedOnce are the differences and refusals that have been logged.
type loggedOnce struct {
	list  sync.Map
	count atomic.Int32
}

// maxDifferences is how many are logged.
const maxDifferences = 256

// first notes a line, and reports whether it has to be logged.
func (l *loggedOnce) first(line any) bool {
	if l.count.Load() >= maxDifferences {
		return false
	}
	_, told := l.list.LoadOrStore(line, nil)
	if !told {
		l.count.Add(1)
	}
	return !told
}

// logDifferences logs the settings that differ, each once.
func (m *Members) logDifferences(list []difference) {
	for _, d := range list {
		if d.theirs == d.own || !m.logged.first(d) {
			continue
		}
		args := []any{"setting", d.setting, "member", d.member, "there", d.theirs, "here", d.own, "counts", d.counts}
		if d.cache != "" {
			args = append(args, "cache", d.cache)
		}
		m.Log.Warn("cluster: a setting is not the same on all members", args...)
	}
}
