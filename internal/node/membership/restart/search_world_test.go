//go:build long

package restart

import (
	"slices"
	"time"
	"unsafe"

	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/protocol"
)

var names = [maxNodes]string{"a", "b", "c"}

const (
	maxNodes = 3
	dataWait = time.Minute
	tag      = 7 // of the old value
)

// version is that of a copy of the only key. A higher one than old is a new value, or a tombstone.
type version uint64

const (
	none version = iota
	old
)

// world is one state of the search.
type world struct {
	*bounds
	nodes  [maxNodes]*node
	hashes [maxNodes]uint64 // of the nodes; 0 for one that only this world has
	facts
	wrong string // the invariant that is broken
}

// facts are the rest of a state.
type facts struct {
	clock  int // see tick
	spent  budget
	cutOff protocol.Member

	written   bool // the old value was overwritten or deleted
	traceless bool // and no node has a tombstone or a new value for it
	faulted   bool // a process has crashed, was cut off, or has run out of time
	waitedOut bool // a starting node has waited for DataWait
	setAside  bool // a node has given up its file because another was missing
	apart     bool // more has happened than one stop of all nodes within the time that they linger
}

// newWorld returns a cluster that has started from empty folders, and has the old value.
func newWorld(b *bounds) *world {
	w := &world{bounds: b}
	for i := range w.nodes {
		w.nodes[i] = new(node)
		if i < b.nodes && b.withoutDataDir != names[i] {
			w.nodes[i].manifest = newManifest(uint64(1 + i))
		}
	}
	w.faulted = true // there is no value yet
	for i := range b.nodes - b.fresh {
		w.start(i)
		w = w.rest()
		if b.images {
			return w.copyImage()
		}
	}
	for _, i := range w.holders() {
		w.edit(i).entry = old
	}
	w.facts = facts{apart: b.withoutDataDir != ""}
	return w
}

// copyImage stops the only node, and gives every machine a copy of its folder. Its value must not outlast their meeting.
func (w *world) copyImage() *world {
	w.facts = facts{}
	w.edit(0).entry = old
	w.nextWait(0)
	w = w.rest()
	image := w.nodes[0].dataDir
	image.manifest.Name = "image"
	for i := range w.bounds.nodes {
		w.edit(i).dataDir = image
	}
	w.written, w.faulted = true, true
	return w
}

// edit returns a node that this world may change.
func (w *world) edit(i int) *node {
	if w.hashes[i] != 0 {
		n := *w.nodes[i]
		nodeLayout.unshare(unsafe.Pointer(&n))
		n.m.roster = &n.members
		w.nodes[i], w.hashes[i] = &n, 0
	}
	return w.nodes[i]
}

// hash identifies the state. Afterwards its nodes may be shared.
func (w *world) hash() uint64 {
	h := factsLayout.hash(0, unsafe.Pointer(&w.facts))
	for i, n := range w.nodes {
		if w.hashes[i] == 0 {
			// A question and its answer are one step, so every status is the newest.
			n.m.Now, n.m.status.Sequence = Now{}, 0
			for id, x := range n.m.heard {
				x.Sequence = 0
				n.m.heard[id] = x
			}
			w.hashes[i] = nodeLayout.hash(0, unsafe.Pointer(n)) | 1
		}
		h = mix(h, w.hashes[i])
	}
	return h
}

// after returns the state after an event.
func (w *world) after(e event) *world {
	next := *w
	e.do(&next)
	next.check()
	next.forgetKey()
	return &next
}

// forgetKey makes states equal that differ only in a key which can show nothing any more: it may be lost, and has no old copy.
func (w *world) forgetKey() {
	if !w.faulted || slices.ContainsFunc(w.nodes[:], func(n *node) bool { return n.entry == old || n.saved == old }) {
		return
	}
	w.written, w.traceless, w.waitedOut, w.setAside, w.apart = true, false, false, false, true
	for i, n := range w.nodes {
		if n.entry != none || n.saved != none {
			n = w.edit(i)
			n.entry, n.saved = none, none
		}
	}
}

// tick lets the time of day pass a note that was written now. More times would only make more states.
func (w *world) tick() {
	if slices.ContainsFunc(w.nodes[:], func(n *node) bool { return n.manifest.Stage >= datadir.Left && n.manifest.At.Equal(w.wall()) }) {
		w.clock++
	}
}

func wallAt(clock int) time.Time { return time.Unix(int64(1000+clock), 0).UTC() }

func (w *world) wall() time.Time { return wallAt(w.clock) }

func (w *world) present() version { return version(hlc.At(w.wall()) + 1) }

// machine returns a node's machine, ready for an event.
func (w *world) machine(n *node) *Machine {
	n.m.Now = Now{Version: uint64(w.present()), Present: uint64(w.present())}
	return &n.m
}

func (w *world) reaches(i, j int) bool {
	a, b := w.nodes[i], w.nodes[j]
	return i != j && a.stage != down && b.stage != down && !a.cut && !b.cut
}

func (w *world) reachedBy(i int) (list []int) {
	for j := range w.nodes {
		if w.reaches(i, j) {
			list = append(list, j)
		}
	}
	return list
}

// misses reports whether node i has a member on machine j that it does not reach.
func (w *world) misses(i, j int) bool {
	return w.nodes[i].members.others[j].id != 0 && !w.reaches(i, j)
}

func (w *world) missesMember(i int) bool { return w.misses(i, 0) || w.misses(i, 1) || w.misses(i, 2) }

// noticeAt lets a node drop the members that it does not reach.
func (w *world) noticeAt(i int) {
	for j := range w.nodes {
		if w.misses(i, j) {
			wasCut := w.nodes[i].cut || w.nodes[i].members.others[j].id == w.cutOff
			w.drop(i, j, false, !wasCut || w.refuses)
		}
	}
}

// notice lets all do that which are not cut off.
func (w *world) notice() {
	for i, n := range w.nodes {
		if !n.cut {
			w.noticeAt(i)
		}
	}
}

// cluster returns the machines that are in a table and not cut off, and those of them that are active.
func (w *world) cluster() (all, active []int) {
	for i, n := range w.nodes {
		if !n.cut && n.members.self.inTable() {
			all = append(all, i)
		}
		if !n.cut && n.members.self.state == roster.Active {
			active = append(active, i)
		}
	}
	return all, active
}

// holders returns the owner of the key, and its backups. They are the first active nodes by name.
func (w *world) holders() []int {
	_, active := w.cluster()
	return active[:min(len(active), 1+w.backups)]
}

// maySettle reports whether the owners can take their slots: all members of their table answer, and have the same one.
func (w *world) maySettle() bool {
	all, active := w.cluster()
	if len(active) == 0 {
		return false
	}
	for _, i := range all {
		r := &w.nodes[i].members
		if r.table != w.nodes[all[0]].members.table || len(r.Table().Members) != len(all) || r.table[i].state != r.self.state {
			return false
		}
	}
	return slices.ContainsFunc(active, func(i int) bool { return !w.nodes[i].settled })
}

// settle is the handoff of all slots, which merges the copies. Package protocol has a search for it.
func (w *world) settle() {
	all, active := w.cluster()
	newest := none
	for _, i := range all {
		newest = max(newest, w.nodes[i].entry)
	}
	for _, i := range all {
		n := w.edit(i)
		n.entry, n.holds, n.unmerged, n.settled, n.started = none, slices.Contains(active, i), false, true, true
		n.m.Merged()
	}
	for _, i := range w.holders() {
		w.edit(i).entry = newest
	}
}

// owner returns the node that answers for the key, or nil.
func (w *world) owner() *node {
	all, active := w.cluster()
	if len(active) == 0 || len(all) < w.fence {
		return nil
	}
	n := w.nodes[active[0]]
	for j, o := range n.members.table[:active[0]] {
		if o.state == roster.Active && w.misses(active[0], j) {
			return nil
		}
	}
	if !n.settled {
		return nil
	}
	return n
}

// mayWrite reports whether a write can be confirmed.
func (w *world) mayWrite() bool {
	return !w.written && w.owner() != nil && !w.missesMember(w.holders()[0])
}

// write replaces the old value, as a Set or a Delete does.
func (w *world) write() {
	for _, i := range w.holders() {
		w.edit(i).entry = w.present()
	}
	w.written = true
}

// list is an application that deletes what it finds under the tag. It finds nothing, unless a member makes it try again.
func (w *world) list() {
	var x codec.ListTagged
	x.Tag = tag
	_, active := w.cluster()
	for _, i := range active {
		if n := w.edit(i); n.hasDataDir() && !w.machine(n).Listed(&x, nil) {
			return
		}
	}
	w.written, w.traceless = true, true
}

// mayExpire reports whether the new value can expire without a tombstone, because no member waits for old copies.
func (w *world) mayExpire() bool {
	keeps := func(i int) bool { return w.nodes[i].m.lateSnapshots.Expects() || w.missesMember(i) }
	return w.owner() != nil && w.owner().entry > old && !slices.ContainsFunc(w.holders(), keeps)
}

func (w *world) expire() {
	for _, i := range w.holders() {
		w.edit(i).entry = none
	}
	w.traceless = true
}

// allHaveMet reports whether all nodes serve, and have told each other all.
func (w *world) allHaveMet() bool {
	return !slices.ContainsFunc(w.nodes[:w.bounds.nodes], func(n *node) bool {
		return n.stage != serving || n.cut || !n.settled || n.tells != [maxNodes]bool{}
	})
}

// check reads the key.
func (w *world) check() {
	n := w.owner()
	switch {
	case n == nil:
	case n.entry == old && w.written && (!w.images || w.allHaveMet()): // the first copy of an image cannot know of the others
		w.wrong = "the old value is back"
	case n.entry != none || w.faulted || w.traceless:
	case !w.waitedOut:
		w.wrong = "the value is lost after orderly stops and starts"
	case !w.setAside && w.allHaveMet():
		w.wrong = "the value is lost although all are back, and none has crashed or given up its file"
	}
}
