package node

import (
	"context"
	"time"
)

const (
	// memoryEvery is how often a node looks at its evictions.
	memoryEvery = time.Second
	// evictionsLoggedEvery is the least time between two log lines about the evictions from one cache.
	evictionsLoggedEvery = time.Minute
)

// loggedEvictions is the last log line about a cache.
type loggedEvictions struct {
	count uint64
	at    time.Duration
}

// watchMemory tells the store which caches are protected, logs evictions from them, and counts the copies that this
// node lacks, until ctx ends.
func (n *Node) watchMemory(ctx context.Context) {
	t := time.NewTicker(memoryEvery)
	defer t.Stop()
	logged := make(map[uint32]loggedEvictions)
	auditor := newAuditor(n)
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		if n.quit.Load() {
			return // its entries are moving to the others
		}
		n.logEvictions(logged)
		n.allowDisplacing()
		auditor.audit(ctx)
	}
}

// allowDisplacing tells the store whose loaded values may make room for hot near copies. The version of a value is
// not enough, because that of an old release may look like a loader's by chance.
func (n *Node) allowDisplacing() {
	for _, ns := range n.caches.All() {
		hasLoader := ns.Counts.Loads.Load() > 0 || ns.Counts.LoadsServed.Load() > 0
		n.store.AllowDisplacing(ns.Number, hasLoader && !n.caches.Protected(ns))
	}
}

// logEvictions logs the protected caches that have evicted since their last line. Other caches are meant to evict.
func (n *Node) logEvictions(logged map[uint32]loggedEvictions) {
	now := n.clock.Uptime()
	for _, ns := range n.caches.All() {
		count := n.store.Usage(ns.Number).Evictions
		last, before := logged[ns.Number]
		if count == last.count || before && now < last.at+evictionsLoggedEvery || !n.caches.Protected(ns) {
			continue
		}
		logged[ns.Number] = loggedEvictions{count, now}
		n.log.Warn("cluster: memory is full, and a protected cache loses entries, which logs users out if they are sessions: raise -memory (Config.Memory), or the cache's reserve if other caches fill the node",
			"cache", ns.Name, "evicted", count-last.count, "memory", n.cfg.Memory)
	}
}
