//go:build long

package restart

import (
	"slices"

	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/datadir"
)

// event leads from one state to the next.
type event struct {
	place int // of the node that it happens to, or everywhere
	what  string
	do    func(*world)
	// unaided: it happens sooner or later, without an operator or a fault.
	unaided bool
}

const everywhere = -1

func (e event) String() string {
	if e.place == everywhere {
		return e.what
	}
	return names[e.place] + " " + e.what
}

// steps lists what the nodes can do at once.
func (w *world) steps() (list []event) {
	add := func(place int, what string, do func(*world)) { list = append(list, event{place, what, do, true}) }
	for i, n := range w.nodes {
		for j := range w.nodes {
			if n.asks[j] {
				add(i, "asks "+names[j], func(w *world) { w.ask(i, j) })
			}
			if n.tells[j] && w.grain == messages {
				add(i, "tells "+names[j], func(w *world) { w.tell(i, j) })
			}
		}
		if n.tells != [maxNodes]bool{} && w.grain != messages {
			add(i, "tells the others", func(w *world) { w.tell(i, 0, 1, 2) })
		}
		if w.mayStep(i) {
			add(i, stepNames[n.stage], func(w *world) { w.step(i) })
		}
	}
	if w.maySettle() {
		add(everywhere, "the owners take their slots", (*world).settle)
	}
	for i, n := range w.nodes {
		isDead := func(o member) bool { return o.id != 0 && o.id != w.cutOff && w.misses(i, placeOf(o.id)) }
		if !n.cut && slices.ContainsFunc(n.members.others[:], isDead) {
			add(everywhere, "the crash is noticed", (*world).notice)
			break
		}
	}
	return list
}

var stepNames = [...]string{
	asking: "begins a round", deciding: "decides", loading: "loads its file", markingUsed: "voids its folder, and turns active",
	lingering: "ends a wait", turning: "turns leaving", handing: "makes its note", parting: "says goodbye, and ends",
}

// tell swaps statuses in the background. One that cannot arrive is left out, because no node comes back in the same run.
func (w *world) tell(i int, others ...int) {
	for _, j := range others {
		if n := w.edit(i); n.tells[j] {
			n.tells[j] = false
			w.swap(i, j)
		}
	}
}

// firstStep returns the first step that changes something. A node that waits begins round after round without that.
func (w *world) firstStep() (e event, ok bool) {
	now := w.hash()
	for _, e := range w.steps() {
		if next := w.after(e); next.hash() != now {
			e.do = func(w *world) { *w = *next } // to save the time
			return e, true
		}
	}
	return e, false
}

// rest returns the state in which the nodes have no step left.
func (w *world) rest() *world {
	b, inOrder := w.bounds, *w.bounds
	inOrder.grain = operator
	w.bounds = &inOrder
	for e, ok := w.firstStep(); ok; e, ok = w.firstStep() {
		w = w.after(e)
	}
	w.bounds = b
	return w
}

// events lists all that can happen next.
func (w *world) events() []event {
	if w.grain != operator {
		return slices.Concat(w.steps(), w.timeouts(), w.commands(), w.calls(), w.deaths())
	}
	if e, ok := w.firstStep(); ok {
		return slices.Concat([]event{e}, w.calls(), w.deaths())
	}
	return slices.Concat(w.timeouts(), w.commands(), w.calls(), w.deaths())
}

// timeouts lists the waits that can end in vain.
func (w *world) timeouts() (list []event) {
	add := func(place int, what string, do func(*world)) { list = append(list, event{place, what, do, true}) }
	allAreThere := !slices.ContainsFunc(w.nodes[:w.bounds.nodes], func(n *node) bool { return n.stage == down || n.cut })
	for i, n := range w.nodes {
		switch {
		case n.stage == asking && n.m.status.Phase != datadir.Starting && !n.waitOver && !allAreThere && w.late:
			add(i, "has waited for DataWait", func(w *world) { w.waitOut(i) })
		case n.stage == lingering && !w.waitIsOver(i) && n.m.stop.wait == forLeavers:
			if !slices.ContainsFunc(w.nodes[:], func(n *node) bool { return n.tells != [maxNodes]bool{} }) { // messages are faster
				add(i, "has lingered in vain", func(w *world) { w.apart = true; w.nextWait(i) })
			}
		case n.stage == lingering && !w.waitIsOver(i):
			add(i, "has waited in vain for a joiner", func(w *world) { w.faulted = true; w.nextWait(i) })
		case n.stage == handing && !w.mayStep(i) && w.missesMember(i):
			add(i, "gives up its handover", func(w *world) { w.takeFarewell(i) })
		}
		if w.cutOff != 0 && w.missesMember(i) {
			add(i, "drops the silent members", func(w *world) { w.noticeAt(i) })
		}
	}
	return list
}

// waitOut ends a node's wait for the others.
func (w *world) waitOut(i int) {
	n := w.edit(i)
	n.waitOver, w.waitedOut = true, true
}

// commands lists what an operator can do.
func (w *world) commands() (list []event) {
	add := func(place int, what string, do func(*world)) { list = append(list, event{place, what, do, false}) }
	for i, n := range w.nodes[:w.bounds.nodes] {
		if n.stage == down && w.spent.starts < w.starts && (n.hasDataDir() && n.launches > 0 || w.images || w.owner() != nil) {
			add(i, "starts", func(w *world) { w.spent.starts++; w.apart = true; w.start(i) })
		}
		if n.stage != serving || !n.started {
			continue
		}
		if w.spent.stops < w.stops || n.cut {
			add(i, "is told to leave", func(w *world) { w.spent.stops++; w.nextWait(i) })
		}
		if w.spent.cuts < w.cuts && n.members.self.state == roster.Active && len(w.reachedBy(i)) > 0 {
			add(i, "is cut off", func(w *world) { w.cut(i) })
		}
	}
	return list
}

func (w *world) cut(i int) {
	n := w.edit(i)
	n.cut, w.cutOff = true, n.members.self.id
	w.spent.cuts++
	w.faulted, w.apart = true, true
}

// calls lists what the application can do.
func (w *world) calls() (list []event) {
	if w.mayWrite() {
		list = append(list, event{everywhere, "the key is written", (*world).write, false})
	}
	if w.mayWrite() && w.owner().entry == none && w.listings {
		list = append(list, event{everywhere, "the tag is listed", (*world).list, false})
	}
	if w.expiry && w.mayExpire() {
		list = append(list, event{everywhere, "the new value expires", (*world).expire, false})
	}
	return list
}

// deaths lists how a process can die, also within a step that changes the disk more than once.
func (w *world) deaths() (list []event) {
	if w.spent.crashes == w.crashes {
		return nil
	}
	for i, n := range w.nodes {
		add := func(what string, first func(*world)) {
			list = append(list, event{i, what, func(w *world) {
				first(w)
				w.end(i)
				w.spent.crashes++
				w.faulted, w.apart = true, true
			}, false})
		}
		if n.stage != down {
			add("crashes", func(*world) {})
		}
		if n.stage == serving && w.wipes {
			add("crashes, and gets an empty folder", func(w *world) { w.edit(i).manifest = newManifest(200 + uint64(n.members.self.id)) })
		}
		if n.stage == markingUsed && w.mayStep(i) {
			add("removes its file, and crashes", func(w *world) { w.edit(i).hasSnapshot = false })
			add("voids its folder, and crashes", func(w *world) { w.markUsed(i) })
		}
		if n.stage == parting {
			add("says goodbye, and crashes", func(w *world) { w.sendLeaveNotice(i) })
			add("crashes while it saves", func(w *world) { w.sendLeaveNotice(i); w.writeManifest(i, datadir.Saving) })
		}
	}
	return list
}

// isAtRest reports whether no node is starting or stopping, or one has a reason to wait.
func (w *world) isAtRest() bool {
	nodes := w.nodes[:w.bounds.nodes]
	someIsDown := slices.ContainsFunc(nodes, func(n *node) bool { return n.stage == down || n.cut })
	return !slices.ContainsFunc(nodes, func(n *node) bool {
		mayWait := n.stage == asking && someIsDown && !w.late
		return n.stage != down && !(n.stage == serving && n.started) && !mayWait
	})
}
