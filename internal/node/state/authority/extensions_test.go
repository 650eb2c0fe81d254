//go:build long

package authority

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// This search drives the Extensions of a holder and an owner as near_test.go drives their NearLeases. No copy may be
// extended after the time at which the owner takes it for ended.

type extensionRequest struct {
	sent     time.Duration
	answered bool
	epoch    uint64
}

type extensionWorld struct {
	holder, owner *Extensions
	extensionState
	way string
}

type extensionState struct {
	now     time.Duration
	flying  []extensionRequest
	asked   time.Duration // for the holder's copy; 0: it has none
	ends    time.Duration // of that copy, as the owner sees it
	removed bool          // the holder is not in the owner's table
}

func cloneExtensions(e *Extensions) *Extensions {
	c := &Extensions{epochs: maps.Clone(e.epochs), given: maps.Clone(e.given)}
	c.held.donors = maps.Clone(e.held.donors)
	c.held.ends = slices.Clone(e.held.ends)
	c.held.until.Store(e.held.until.Load())
	c.held.since.Store(e.held.since.Load())
	return c
}

func (w *extensionWorld) holderTime() time.Duration { return w.now - w.now/64 + 1 }

func (w *extensionWorld) next() (list []*extensionWorld) {
	add := func(name string, event func(n *extensionWorld)) {
		n := *w
		n.holder, n.owner, n.flying = cloneExtensions(w.holder), cloneExtensions(w.owner), slices.Clone(w.flying)
		n.way += "\n" + name
		event(&n)
		if n.asked != 0 && n.owner.Until(holderID) <= n.now {
			n.ends = min(n.ends, n.now)
		}
		list = append(list, &n)
	}
	add("2 s pass", func(n *extensionWorld) { n.now += 2 * time.Second })
	if len(w.flying) < 2 {
		add("the holder asks", func(n *extensionWorld) { n.flying = append(n.flying, extensionRequest{sent: n.holderTime()}) })
	}
	for i, r := range w.flying {
		if r.answered {
			add("the answer arrives", func(n *extensionWorld) {
				n.flying = slices.Delete(n.flying, i, i+1)
				n.holder.Answered(ownerID, r.sent, r.epoch, n.holderTime())
			})
		} else if !w.removed {
			add("the owner answers", func(n *extensionWorld) {
				n.flying[i].answered, n.flying[i].epoch = true, n.owner.Give(holderID, n.now)
			})
		}
	}
	if !w.removed && w.owner.Until(holderID) > w.now {
		add("the holder gets a copy", func(n *extensionWorld) { n.asked, n.ends = n.holderTime(), Forever })
	}
	if w.ends == Forever {
		add("the owner cancels", func(n *extensionWorld) { n.ends = n.owner.Cancel(holderID) })
	}
	add("the owner's table changes", (*extensionWorld).switchOwner)
	return list
}

// switchOwner removes the holder from the owner's table, or adds it. The owner may forget the leases of a removed holder.
func (w *extensionWorld) switchOwner() {
	w.removed = !w.removed
	others := []protocol.Member{holderID}
	if w.removed {
		w.ends = min(w.ends, w.owner.Until(holderID))
		others = nil
	}
	w.owner.SetTable(others, ownerID, true, w.now)
}

// searchExtensions returns the way to a copy that is extended for too long, if there is one, and how many worlds had an extended copy.
func searchExtensions() (way string, hits int) {
	first := &extensionWorld{holder: new(Extensions), owner: new(Extensions)}
	first.now = time.Second
	first.holder.SetTable(nil, holderID, false, first.holderTime())
	first.holder.held.Renew(first.holderTime())
	first.holder.SetTable([]protocol.Member{ownerID}, holderID, false, first.holderTime())
	seen := map[string]bool{}
	level := []*extensionWorld{first}
	for range 12 {
		var ahead []*extensionWorld
		for _, w := range level {
			for _, n := range w.next() {
				h := &n.holder.held
				key := fmt.Sprint(h.held(), h.since.Load(), h.donors[ownerID], n.holder.epochs[ownerID], n.owner.given[holderID], n.extensionState)
				if seen[key] {
					continue
				}
				seen[key] = true
				ahead = append(ahead, n)
				if n.asked == 0 || !h.Covers(n.asked, n.holderTime()) {
					continue
				}
				if n.now >= n.ends {
					return n.way, hits
				}
				hits++
			}
		}
		level = ahead
	}
	return "", hits
}

func TestNoExtensionOutlastsTheOwnersWait(t *testing.T) {
	if way, hits := searchExtensions(); way != "" || hits == 0 {
		t.Errorf("%d worlds have a hit, and a stale copy counts after:%s", hits, way)
	}
}

// The clock of a suspended machine stands still, so only the owner sees the lapse.
func TestSuspendedHolderLearnsOfItsLapse(t *testing.T) {
	var holder, owner Extensions
	holder.SetTable([]protocol.Member{ownerID}, holderID, false, 1)
	holder.Answered(ownerID, 1, owner.Give(holderID, 1), 1)
	before := holder.held.Covers(2, 2)
	holder.Answered(ownerID, 3, owner.Give(holderID, time.Minute), 3)
	if after := holder.held.Covers(2, 4); !before || after {
		t.Errorf("the copy is extended before: %t, and after: %t", before, after)
	}
}
