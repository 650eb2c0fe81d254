package node

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/registry"
)

// Each node evicts by itself, and a full node drops copies that it is sent. So a slot can have all its
// backups while some of its entries have one copy only. A node that may lack copies compares its number of
// keys in each slot with those of the slot's other holders: see copies_compare.go.

const (
	// The pause after an audit is auditPauses times as long as its work took, up to maxAuditPause.
	auditPauses   = 50
	maxAuditPause = 30 * time.Second
	// maxAudited is how many caches are ever compared, beside the protected ones. The counts of each take 128 KiB.
	maxAudited = 64
)

// auditor finds out how many copies this node lacks. The goroutine of watchMemory owns it.
type auditor struct {
	n         *Node
	next      time.Duration   // when the next audit may begin
	table     uint64          // the digest of the table with which all caches were last compared
	wasFilled bool            // over half of the memory was in use since the last audit
	admitted  map[uint32]bool // the caches that count towards maxAudited
	lacking   map[uint32]bool // the protected caches whose last audit found missing copies
}

// newAuditor returns an auditor that has compared nothing yet.
func (n *Node) newAuditor() *auditor {
	return &auditor{n: n, admitted: make(map[uint32]bool), lacking: make(map[uint32]bool)}
}

// audit compares the caches of which this node may lack copies. If a holder gives no counts, the
// last results stay, and the next call tries again.
func (a *auditor) audit(ctx context.Context) {
	n := a.n
	store := n.store.Stats()
	isFilled := store.Bytes > store.Budget/2
	a.wasFilled = a.wasFilled || isFilled
	if n.clock.Uptime() < a.next {
		return
	}
	c := comparison{n: n, view: n.members.View()}
	mayHaveDropped := a.wasFilled && a.table != c.view.Table.Digest // the store does not count dropped copies
	var evictions []uint64
	for _, ns := range n.caches.All() {
		evicted := n.store.Usage(ns.Number).Evictions
		mayLack := mayHaveDropped || ns.CopiesMissing(evicted) > 0
		if mayLack && a.admit(ns) {
			c.caches = append(c.caches, ns)
			evictions = append(evictions, evicted)
		}
	}
	if len(c.caches) == 0 {
		return
	}
	missing, err := c.run(ctx)
	a.next = n.clock.Uptime() + min(auditPauses*c.took, maxAuditPause)
	if err != nil {
		return
	}
	for i, ns := range c.caches {
		a.note(ns, missing[i], evictions[i])
	}
	if mayHaveDropped {
		a.table = c.view.Table.Digest
	}
	a.wasFilled = isFilled
}

// note keeps the result for a cache, and logs when a protected one begins to lack copies.
func (a *auditor) note(ns *registry.Namespace, missing int, evictions uint64) {
	ns.NoteAudit(missing, evictions)
	lacks := missing > 0 && a.n.caches.Protected(ns)
	if lacks && !a.lacking[ns.Number] {
		a.n.log.Warn("cluster: no room for all copies of a protected cache, so a crash of another node could lose entries: raise -memory (Config.Memory)",
			"cache", ns.Name, "missing", missing)
	}
	a.lacking[ns.Number] = lacks
}

// admit reports whether a cache may be compared.
func (a *auditor) admit(ns *registry.Namespace) bool {
	if a.n.caches.Protected(ns) {
		return true
	}
	if len(a.admitted) < maxAudited {
		a.admitted[ns.Number] = true
	}
	return a.admitted[ns.Number]
}

// isSettled reports whether this node serves all its slots, and their backups are made.
func (n *Node) isSettled(v *members.View) bool {
	return n.authority.MayAnswer() && n.members.BackedUp(v) == v.Owned
}
