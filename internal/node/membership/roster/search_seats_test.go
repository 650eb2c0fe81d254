//go:build long

package roster

import (
	"math/bits"
	"time"

	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/timing"
)

// This file has what the derived quorum adds to the search.

// listedBeats is how long Join still lists a node that has ended.
const listedBeats = 10

// silentEnds has the nodes that have crashed, and whose addresses answer nothing.
type silentEnds struct {
	silentHosts nodeSet
	endedAt     [mostNodes]time.Duration
	hungUpOn    [mostNodes]nodeSet // those that have seen a node's connections closed
}

func (w *world) endInSilence(i int, closesConnections bool) {
	w.silentHosts.add(i)
	w.endedAt[i] = w.now
	if closesConnections {
		w.hungUpOn[i] = w.linked(i)
	}
}

func (w *world) noticeHangUps(i int) {
	for j := range w.silentHosts.all() {
		if w.hungUpOn[j].has(i) {
			w.nodes[i].Detector.HungUp(idOf(j), w.endedAt[j])
		}
	}
}

// lookUp tells a node what Join lists. Without splitDNS, both sides of a partition get the same list.
func (w *world) lookUp(i int) {
	listing := gossip.Listing{Now: map[string]bool{}, Lately: map[string]bool{}, Whole: true}
	for j := range (w.living() | w.silentHosts).all() {
		addr := w.nodes[j].Self().Gossip
		listing.Lately[addr] = true
		isHidden := w.splitDNS && !w.linked(i).has(j)
		if j != i && !isHidden && (!w.silentHosts.has(j) || w.now < w.endedAt[j]+listedBeats*beat) {
			listing.Now[addr] = true
		}
	}
	w.nodes[i].Quorum.Listed(listing)
}

// noteRestored notes the sides that joiners have made as large as the cluster was before, once the patience is over.
func (w *world) noteRestored() {
	for i := range w.running().all() {
		side := (w.linked(i) | 1<<i) & w.members()
		before := w.clusterOf[i]
		hasOutwaited := before&w.living()&^side&^w.outwaited == 0 && w.isQuorumOf(side&before, before)
		switch {
		case side == w.members(), hasOutwaited:
			w.clusterOf[i] = side
		case w.outwaits && before != 0 && (side&^before)>>w.founders != 0 && side.size() >= before.size():
			w.restored |= side
		}
	}
}

// checkOneSide excepts a firewall that rejects connections, a split DNS, a side that joiners have restored, and a
// partition that shifts just as a node joins, or returns after the patience to a cluster that has a new member.
func (w *world) checkOneSide() {
	w.noteRestored()
	if w.refusedAlive || w.splitDNS || w.shiftsInDeploy() || w.shiftedLate {
		return
	}
	var serving nodeSet
	for i := range w.running().all() {
		n := &w.nodes[i]
		if n.members.has(i) && w.now-n.ranAt <= timing.OwnOf(0).Awake && w.mayServe(i) {
			serving.add(i)
		}
	}
	for i := range serving.all() {
		for j := range serving.all() {
			if w.nodes[i].members&w.nodes[j].members == 0 && !w.restored.has(i) && !w.restored.has(j) {
				w.fail(twoSides)
			}
		}
	}
}

// mustServe reports whether these nodes are a quorum, whichever of the others have lost their seats for a long absence.
// unsure are ended nodes that may still count.
func (w *world) mustServe(nodes, unsure nodeSet) bool {
	if w.fence > 0 {
		return nodes.size() >= w.fence
	}
	mayBeOut := w.outwaited | unsure
	for out := range mayBeOut + 1 {
		voters := (w.living() | unsure) &^ out
		if out&^mayBeOut == 0 && voters != 0 && !w.isQuorumOf(nodes&voters, voters) {
			return false
		}
	}
	return nodes != 0
}

func (w *world) isQuorumOf(nodes, voters nodeSet) bool {
	if 2*nodes.size() != voters.size() {
		return 2*nodes.size() > voters.size()
	}
	return nodes.has(bits.TrailingZeros8(uint8(voters)))
}

// unnoticedEnds returns the nodes that have ended in silence, and have not hung up on all of these.
func (w *world) unnoticedEnds(nodes nodeSet) (s nodeSet) {
	for j := range w.silentHosts.all() {
		if nodes&^w.hungUpOn[j] != 0 || w.slowed != 0 {
			s.add(j)
		}
	}
	return s
}
