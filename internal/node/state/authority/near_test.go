//go:build long

package authority

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// This search drives the NearLeases of a holder and an owner through every order of a few events, in real times. Messages
// take any time, the holder's clock is as slow as is allowed, and the lease changes its length with the members.
// No copy may count after the owner has stopped waiting for it. Package protocol's search takes that as given.

const holderID, ownerID protocol.Member = 1, 2

// request is one for a lease, or with a length its answer.
type request struct{ sent, length time.Duration }

// nearWorld is a state of the search. Its times are the owner's, except those that the holder has noted.
type nearWorld struct {
	holder, owner *NearLeases
	now           time.Duration
	flying        []request
	asked         time.Duration // for the holder's copy; 0: it has none
	stale         bool          // the owner has overwritten that copy
	apart         bool          // the owner is not in the holder's table
	removed       bool          // the holder is not in the owner's table
	way           string
}

func tableOf(members ...protocol.Member) *protocol.Table {
	return &protocol.Table{Members: members, Reach: members, MaxNear: time.Hour}
}

func cloneLeases(l *NearLeases) *NearLeases {
	c := &NearLeases{donors: maps.Clone(l.donors), asked: maps.Clone(l.asked), given: maps.Clone(l.given), reach: l.reach, former: maps.Clone(l.former)}
	c.ends = slices.Clone(l.ends)
	c.until.Store(l.until.Load())
	c.since.Store(l.since.Load())
	return c
}

func (w *nearWorld) holderTime() time.Duration { return w.now - w.now/64 + 1 }

func (w *nearWorld) key() string {
	h, o := w.holder, w.owner
	return fmt.Sprint(h.held(), h.since.Load(), h.donors, o.given, o.former, w.now, w.flying, w.asked, w.stale, w.apart, w.removed)
}

// next lists the worlds after one event. The owner gives leases of these lengths.
func (w *nearWorld) next(lengths []time.Duration) (list []*nearWorld) {
	add := func(name string, event func(n *nearWorld)) {
		n := *w
		n.holder, n.owner, n.flying = cloneLeases(w.holder), cloneLeases(w.owner), slices.Clone(w.flying)
		n.way += "\n" + name
		event(&n)
		list = append(list, &n)
	}
	add("a moment passes", func(n *nearWorld) { n.now += lengths[0] / 9 })
	if end := w.owner.Until(holderID); end > w.now && end < Forever {
		add("the lease ends at the owner", func(n *nearWorld) { n.now = end })
	}
	if len(w.flying) < 2 && !w.apart {
		add("the holder asks for a lease", func(n *nearWorld) { n.flying = append(n.flying, request{sent: n.holderTime()}) })
	}
	for i, r := range w.flying {
		if r.length > 0 {
			add("the answer arrives", func(n *nearWorld) {
				n.flying = slices.Delete(n.flying, i, i+1)
				n.holder.Answered(ownerID, r.sent, r.length, n.holderTime())
			})
			continue
		}
		for _, length := range lengths {
			add(fmt.Sprint("the owner gives ", length), func(n *nearWorld) {
				if n.owner.Give(holderID, n.now+length) {
					n.flying[i].length = length
				}
			})
		}
	}
	if w.asked == 0 && !w.apart {
		add("the holder gets a copy", func(n *nearWorld) { n.asked = n.holderTime() })
	}
	waitsFor := holderID
	if w.removed {
		waitsFor = 0
	}
	if w.asked != 0 && w.now >= w.owner.Until(waitsFor) {
		add("the owner writes", func(n *nearWorld) { n.stale, n.now = true, n.now+time.Microsecond })
	}
	add("the holder's table changes", (*nearWorld).switchHolder)
	if !w.removed {
		add("the owner removes the holder", func(n *nearWorld) {
			n.removed = true
			n.owner.SetTable(tableOf(ownerID), ownerID, n.now)
		})
	}
	return list
}

// switchHolder removes the owner from the holder's table, or adds it. The slots drop their copies then.
func (w *nearWorld) switchHolder() {
	w.apart, w.asked, w.stale = !w.apart, 0, false
	table := tableOf(holderID, ownerID)
	if w.apart {
		table = tableOf(holderID)
	}
	w.holder.Welcome(table.Members, false, leaseLengths[0], w.holderTime())
	w.holder.SetTable(table, holderID, w.holderTime())
	w.holder.Renew(w.holderTime())
}

// searchNear returns the way to a stale hit, if there is one, and how many worlds had a hit and a stale copy.
func searchNear(lengths []time.Duration, depth int) (way string, hits, stales int) {
	first := &nearWorld{holder: new(NearLeases), owner: new(NearLeases), now: time.Second, apart: true}
	first.holder.SetTable(tableOf(holderID), holderID, first.holderTime())
	first.holder.Renew(first.holderTime()) // it is alone
	first.switchHolder()
	first.owner.SetTable(tableOf(holderID, ownerID), ownerID, first.now)
	seen := map[string]bool{}
	for level := []*nearWorld{first}; depth > 0; depth-- {
		var ahead []*nearWorld
		for _, w := range level {
			for _, n := range w.next(lengths) {
				key := n.key()
				if seen[key] {
					continue
				}
				seen[key] = true
				ahead = append(ahead, n)
				hit := n.asked != 0 && n.holder.Covers(n.asked, n.holderTime())
				switch {
				case hit && n.stale:
					return n.way, hits, stales
				case hit:
					hits++
				case n.stale:
					stales++
				}
			}
		}
		level = ahead
	}
	return "", hits, stales
}

// leaseLengths are those of the smallest and the default Failover.
var leaseLengths = []time.Duration{timing.Of(timing.Min).Lease, timing.Of(timing.Default).Lease}

const nearDepth = 9

func TestNoNearCopyOutlastsTheOwnersWait(t *testing.T) {
	way, hits, stales := searchNear(leaseLengths, nearDepth)
	if way != "" {
		t.Errorf("a stale copy counts after:%s", way)
	}
	if hits == 0 || stales == 0 {
		t.Errorf("%d worlds have a hit, and %d a stale copy", hits, stales)
	}
}

// A joiner leaves the table for a moment before it is met. If it has not asked by then, its first request still bounds the wait.
func TestFirstRequestBoundsTheWaitForAFormerMember(t *testing.T) {
	var owner NearLeases
	owner.SetTable(tableOf(holderID, ownerID), ownerID, 1)
	owner.SetTable(tableOf(ownerID), ownerID, 2)
	owner.SetTable(tableOf(holderID, ownerID), ownerID, 3)
	if until := owner.Until(0); until < time.Hour {
		t.Errorf("before the request, writes wait until %v", until)
	}
	owner.Give(holderID, time.Second)
	if until := owner.Until(0); until != time.Second {
		t.Errorf("after it, they wait until %v", until)
	}
}
