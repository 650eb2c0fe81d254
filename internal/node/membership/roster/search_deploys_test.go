//go:build long

package roster

import (
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/timing"
)

// This file has what a deploy adds to the search: nodes that leave, and joiners that know members only from gossip.
// Nodes also find each other more slowly than closed ports then, as in a real network.

// farewell is how the others learn that a node has left. A search without one has no deploy.
type farewell string

const (
	byWord    farewell = "by word"  // those that it reaches get its goodbye, and the rest hear of it from them
	early     farewell = "early"    // the rest get it before they reach anybody else
	late      farewell = "late"     // one member gets it at once, and all others after they have found its port closed
	vanishing farewell = "vanishes" // as byWord, but its address is silent afterwards, like that of a pod
)

const (
	lateBeats   = 2
	gossipBeats = int(timing.GossipSilence / beat)
	searchBeats = 4 // until gossip finds a stranger by itself
)

var deploys = []bounds{
	{name: "two, both leave", founders: 2, backups: 1, conditions: ".pclk", leaves: 2, phases: 3, lengths: []int{1, 9}},
	{name: "two are replaced", founders: 2, joiners: 1, backups: 0, conditions: ".pl", leaves: 1, phases: 3, lengths: []int{1, 8}},
	{name: "three, two leave", founders: 3, backups: 1, conditions: ".pclk", leaves: 2, phases: 2, lengths: []int{1, 3, 9}},
	{name: "three, one gives up", founders: 3, backups: 1, conditions: ".plq", leaves: 2, crashes: 2, phases: 2, lengths: []int{1, 9}},
	{name: "two fenced are replaced", founders: 2, joiners: 1, backups: 1, fence: 2, conditions: ".pcl", leaves: 1, phases: 2, lengths: []int{3, 9}},
	{name: "two fenced get two successors", founders: 2, joiners: 2, backups: 1, fence: 2, conditions: ".cl", leaves: 1, phases: 3, lengths: []int{26}},
	{name: "three fenced, one leaves", founders: 3, backups: 1, fence: 2, conditions: ".pclk", leaves: 1, phases: 2, lengths: []int{1, 3, 9}},
	{name: "three are replaced", founders: 3, joiners: 1, backups: 1, conditions: ".pcl", leaves: 2, phases: 2, lengths: []int{3, 9}},
	{name: "four are replaced", founders: 4, joiners: 1, backups: 1, conditions: ".pl", leaves: 2, phases: 2, lengths: []int{2, 9}},
	{name: "five, two leave", founders: 5, backups: 1, conditions: ".pcl", leaves: 2, phases: 2, lengths: []int{8}},
}

// withSplitDNS names the searches that also run where each side of a partition has its own DNS.
var withSplitDNS = []string{"two", "three", "three and a joiner"}

// allSearches lists each deploy once for each farewell.
func allSearches() []bounds {
	list := slices.Clone(searches)
	for _, b := range searches {
		if slices.Contains(withSplitDNS, b.name) {
			b.name, b.lookups, b.splitDNS = b.name+", split DNS", true, true
			list = append(list, b)
		}
	}
	for _, b := range deploys {
		name := b.name
		for _, b.farewell = range []farewell{byWord, early, late, vanishing} {
			b.name = name + ", " + string(b.farewell)
			b.lookups = b.farewell == vanishing // nothing else tells a node that was away of the end
			list = append(list, b)
		}
	}
	return list
}

// countLeavers counts the nodes that were told to leave in these phases.
func countLeavers(phases []string) (count int) {
	for i := range len(phases[0]) {
		if slices.ContainsFunc(phases, func(p string) bool { return isToldToLeave(p[i]) }) {
			count++
		}
	}
	return count
}

func isToldToLeave(c byte) bool { return strings.IndexByte("lk", c) >= 0 }

// deployed is what a process needs in a deploy.
type deployed struct {
	leaves        bool
	copies        bool          // it is joining, and turns active in the next phase
	reconnects    bool          // it is cut off for one more beat, but already finds closed ports
	activeFrom    time.Duration // by then, the answers of a crashed predecessor have stopped counting
	leaveNotice   *Record
	leaveNoticeIn [mostNodes]int // beats until the goodbye of another node arrives; 0: none is on its way
	linkedFor     [mostNodes]int
	gossiped      [mostNodes]State // what passGossip has last told of each node
	counts        nodeSet          // the members when it last reached all, without those that it has seen leave

	toExchange nodeSet
	toAsk      [mostNodes]uint64 // the round of an open question; 0: none
	toLookUp   uint64
}

// change gives a node its condition for the next phase.
func (w *world) change(i int, c condition) {
	n := &w.nodes[i]
	was := n.condition
	if was == left || was == crashed {
		return
	}
	n.leaves = n.leaves || isToldToLeave(byte(c))
	n.copies = c == copying
	w.laggards.remove(i)
	switch c {
	case lagging:
		w.laggards.add(i)
		c = healthy
	case leaving, copying:
		c = healthy
	case leavingCutOff:
		c = cutOff
	case vanished, unpowered:
		w.endInSilence(i, c == vanished)
		c = crashed
	case givingUp:
		w.sendLeaveNotice(i)
		c = crashed
	}
	n.condition = c
	n.reconnects = w.farewell != "" && was == cutOff && c == healthy
	if n.reconnects {
		n.condition = cutOff
	}
	if was != unborn || c == unborn {
		return
	}
	if i > 0 && w.farewell != "" && w.linked(i) == 0 {
		n.condition = unborn
		return
	}
	w.start(i)
}

// hearGossip tells a joiner of the members that others list, also if they are silent.
func (w *world) hearGossip(i int) {
	for j := range w.living().all() {
		if w.nodes[i].Members.others[idOf(j)] != nil {
			w.nodes[i].Heard(w.now, FromGossip, w.nodes[j].Self())
		}
	}
	for j := range w.linked(i).all() { // it inherits their patience
		for k, beats := range w.unheard[j] {
			w.unheard[i][k] = max(w.unheard[i][k], beats)
		}
	}
}

// readBuffers gives a node that resumes the states that its members have sent before they paused too.
func (w *world) readBuffers(i int) {
	for j := range w.those(paused).all() {
		if w.farewell != "" && w.nodes[j].toTell.has(i) && w.nodes[i].Members.others[idOf(j)] != nil {
			w.nodes[i].Heard(w.now, FromItself, w.nodes[j].Self())
		}
	}
}

// gossip lets a node give up the members that it has never heard.
func (w *world) gossip(i int) {
	n := &w.nodes[i]
	for j := range w.nodes {
		o := n.Members.others[idOf(j)]
		if o == nil || o.watch.begun || w.gossipPasses && w.running().has(j) {
			continue
		}
		if o.listing == gossiped && w.unheard[i][j] >= gossipBeats || w.nodes[j].condition == left {
			n.Detector.Suspected(o.ID)
			n.Verified(w.now, o.ID, false)
			w.apply(i)
		}
	}
}

// reportDeaths lets gossip report the dropped members whose processes have ended. A node without a quorum waits for that
// report, because it takes a member that gossip lists for one behind a firewall.
func (w *world) reportDeaths(i int) {
	n := &w.nodes[i]
	for j := range w.those(crashed, left).all() {
		if g := n.Members.gone[idOf(j)]; g != nil && g.gossiped && w.now >= w.nodes[j].ranAt+timing.GossipSilence {
			n.Detector.Suspected(g.ID)
			w.apply(i)
		}
	}
}

// passGossip tells a node of each new state of the others, also across a partition.
func (w *world) passGossip(i int) {
	n := &w.nodes[i]
	for j := range (w.running() | w.those(left)).all() {
		rec := w.nodes[j].Self()
		if j != i && n.gossiped[j] != rec.State {
			n.Heard(w.now, FromGossip, rec)
			w.apply(i)
		}
		n.gossiped[j] = rec.State
	}
}

// finds reports whether a node dials another one that it reaches.
func (w *world) finds(i, j int) bool {
	n := &w.nodes[i]
	knows := n.Members.others[idOf(j)] != nil || n.Members.gone[idOf(j)] != nil
	return knows || w.farewell == "" || n.linkedFor[j] >= searchBeats
}

// deploy lets a node make the next step of its join or its leave.
func (w *world) deploy(i int) {
	n := &w.nodes[i]
	for j := range w.nodes {
		n.linkedFor[j]++
		if !w.linked(i).has(j) {
			n.linkedFor[j] = 0
		}
	}
	if w.linked(i).size()+1 == w.living().size() || n.counts == 0 {
		n.counts = w.members()
	}
	if n.reconnects {
		n.reconnects = false
		n.condition = healthy
	}
	if n.condition == starved {
		return
	}
	isLast := n.active&^(1<<i) == 0 && !w.hasSuccessor(i) && !n.AwaitsSuccessor()
	switch state := n.Self().State; {
	case state == Joining && !n.copies && w.now >= n.activeFrom:
		n.Advance(Active)
	case state == Active && n.leaves && !n.AwaitsSuccessor():
		n.Advance(Leaving)
	case state == Leaving && (isLast || !w.holdsCopies(i)):
		w.sendLeaveNotice(i)
		n.condition = left
		return
	}
	w.apply(i)
}

// members returns the living nodes that have turned active.
func (w *world) members() (s nodeSet) {
	for i := range w.living().all() {
		if w.nodes[i].Members.self.InTable() {
			s.add(i)
		}
	}
	return s
}

// isOneOfTwoHalves reports whether a node reaches half of the members, and another one does so when the paused ones resume.
// A minority does not know who joins or leaves on the other side.
func (w *world) isOneOfTwoHalves(i int) bool {
	isHalf := func(j int, more nodeSet) bool {
		counts := w.nodes[j].counts | 1<<j
		reached := w.linked(j) | 1<<j | more
		return 2*(reached&counts).size() >= counts.size()
	}
	for j := range (w.running() &^ w.linked(i)).all() {
		if j != i && isHalf(i, 0) && isHalf(j, w.those(paused)) {
			return true
		}
	}
	return false
}

func (w *world) hasSuccessor(i int) bool {
	n := &w.nodes[i]
	joins := func(o Record) bool { return o.State < Leaving && !n.members.has(indexOf(o.ID)) }
	return slices.ContainsFunc(n.Others(), joins)
}

func (w *world) holdsCopies(i int) bool {
	return slices.ContainsFunc(w.slots, func(s slot) bool { return s.at[i].term != 0 })
}

func (w *world) sendLeaveNotice(i int) {
	n := &w.nodes[i]
	if w.holdsCopies(i) {
		n.GiveUp()
	}
	n.Advance(Left)
	leaveNotice := n.Self()
	n.leaveNotice = &leaveNotice
	first := -1 // a member that stays, if there is one
	for j := range w.linked(i).all() {
		if first < 0 || w.nodes[first].leaves {
			first = j
		}
	}
	for j := range w.living().all() {
		to := &w.nodes[j]
		isLinked := w.linked(i).has(j)
		if isLinked {
			to.counts.remove(i)
		}
		switch {
		case j == i:
		case isLinked && (w.farewell != late || j == first):
			to.Heard(w.now, FromItself, leaveNotice)
			w.apply(j)
		case w.farewell == late:
			to.leaveNoticeIn[i] = 1 + lateBeats
		case w.farewell == early:
			to.leaveNoticeIn[i] = 1
		}
	}
	allLeave := !slices.ContainsFunc(slices.Collect(w.living().all()), func(j int) bool { return !w.nodes[j].leaves })
	unheard := first < 0 && !n.Members.self.GaveUp
	w.abandoned = w.abandoned || unheard || allLeave && n.Members.self.GaveUp
}

// getLeaveNotices delivers those that were on their way.
func (w *world) getLeaveNotices(i int) {
	n := &w.nodes[i]
	for j, beats := range n.leaveNoticeIn {
		n.leaveNoticeIn[j] = max(beats-1, 0)
		if beats == 1 {
			n.Heard(w.now, FromGossip, w.nodes[j].Others()...) // gossip has named these earlier
			n.Heard(w.now, FromGossip, *w.nodes[j].leaveNotice)
			w.apply(i)
		}
	}
}

func (w *world) noteQuestions(i int, e *Effects) {
	n := &w.nodes[i]
	n.toExchange |= setOf(e.Exchange)
	for _, id := range e.Ask {
		n.toAsk[indexOf(id)] = e.Round
	}
	if e.LookUp {
		n.toLookUp = e.Round
	}
}

// inquire lets a node ask those that it reaches. Join names all nodes.
func (w *world) inquire(i int) {
	n := &w.nodes[i]
	for j := range w.linked(i).all() {
		round := n.toAsk[j]
		if round != 0 || n.toExchange.has(j) {
			n.toExchange.remove(j)
			w.tellMembers(i, j)
			w.tellMembers(j, i)
		}
		if round != 0 {
			n.toAsk[j] = 0
			w.meet(i, j)
			n.Inquiry.Asked(idOf(j), round, true)
			w.apply(i)
		}
	}
	round := n.toLookUp
	if round == 0 {
		return
	}
	n.toLookUp = 0
	complete := true
	for j := range w.living().all() {
		if w.linked(i).has(j) {
			n.Heard(w.now, FromGossip, w.nodes[j].Self())
		}
		o := n.Members.others[idOf(j)]
		complete = complete && (j == i || w.linked(i).has(j) || o != nil && o.InTable())
	}
	n.Inquiry.LookedUp(round, complete)
	w.apply(i)
}

// closedPorts returns the nodes whose hosts refuse connections.
func (w *world) closedPorts() nodeSet {
	if w.farewell == vanishing {
		return w.those(crashed) &^ w.silentHosts
	}
	return w.those(crashed, left) &^ w.silentHosts
}

// hasLeavers reports whether a node is still to leave.
func (w *world) hasLeavers() bool {
	for i := range w.living().all() {
		if w.nodes[i].leaves {
			return true
		}
	}
	return false
}

// earliest returns the earlier of two times, of which 0 is none.
func earliest(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}
