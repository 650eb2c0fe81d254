//go:build long

package rules

import (
	"fmt"
	"slices"
)

// step is the last event on the way to a world.
type step struct {
	before *step
	node   int
	what   string
	frame  Frame
}

var typeNames = map[Type]string{
	Knock: "knock", Open: "open", Ack: "ack", Interest: "interest", LeaveNotice: "bye",
	Numbered: "message", Resume: "resume", Lost: "lost", Unordered: "unordered", TimedInterest: "timed interest",
}

func (s *step) String() string {
	if s == nil {
		return ""
	}
	text := fmt.Sprintf("%v\n  %c %s", s.before, "PS"[s.node], s.what)
	if f := s.frame; f.Type != 0 {
		text += fmt.Sprintf(" %s of link %d, position %d %s%s", typeNames[f.Type], f.Link, f.Position, f.Name, f.Body)
	}
	return text
}

// successors collects the worlds after each possible event.
type successors struct {
	from *world
	list []*world
}

func (n *successors) add(x int, what string, event func(w *world)) *step {
	w := n.from.clone()
	w.step = &step{before: w.step, node: x, what: what}
	event(w)
	n.list = append(n.list, w)
	return w.step
}

// progress adds the events that must happen sooner or later.
func (n *successors) progress(x int) {
	w := n.from
	s, other := &w.sides[x], &w.sides[1-x]
	if len(other.outbox) > 0 {
		n.add(x, "gets", func(w *world) { w.receive(x) }).frame = other.outbox[0]
	}
	if s.peer.Link() != 0 && s.connection != w.connection {
		n.add(x, "notices the break", func(w *world) { w.end(x) })
	}
	greeting := func(f Frame) bool { return f.Type <= Open }
	if s.peer.Link() == 0 && !s.gone && !other.gone && !slices.ContainsFunc(s.outbox, greeting) && !slices.ContainsFunc(other.outbox, greeting) {
		n.add(x, "knocks", func(w *world) { w.send(x, w.sides[x].peer.Knock(w.clock(x))) })
	}
}

func (n *successors) calls() {
	w := n.from
	p, s := &w.sides[nodeP], &w.sides[nodeS]
	if w.publishes != "" && !p.leaving {
		n.add(nodeP, "publishes on "+w.publishes[:1], func(w *world) {
			w.publish(w.publishes[0])
			w.publishes = w.publishes[1:]
		})
	}
	waiting := slices.IndexFunc(w.fates, func(m fate) bool { return !m.returned })
	if w.timeouts > 0 && waiting >= 0 {
		n.add(nodeP, "stops waiting", func(w *world) {
			w.timeouts--
			w.fates[waiting].returned = true
			w.sides[nodeP].peer.StopWaiting(w.fates[waiting].position)
		})
	}
	if w.leaves > 0 && waiting < 0 {
		n.add(nodeP, "leaves", func(w *world) {
			w.leaves, w.sides[nodeP].leaving = 0, true
			if w.sides[nodeP].peer.QueueLeaveNotice(noTag, w.clock(nodeP)) {
				w.pump(nodeP)
			}
		})
	}
	if w.subscribe != "" {
		n.add(nodeS, "subscribes to "+w.subscribe, (*world).beginSubscription)
	}
	if w.interest == w.promised {
		return
	}
	n.add(nodeS, "stops waiting", func(w *world) {
		w.now = max(w.now, w.deadline)
		w.promise()
	})
	if s.peer.Link() == 0 && w.drops > 0 {
		n.add(nodeS, "does not wait for a node that it has dropped", func(w *world) {
			w.promise()
			w.sides[nodeS].peer.Unconfirmed(w.clock(nodeS))
		})
	}
}

func (n *successors) faults() {
	w := n.from
	if w.breaks > 0 {
		n.add(nodeP, "and S lose their connection", func(w *world) {
			w.breaks--
			w.connection++
			w.sides[nodeP].outbox, w.sides[nodeS].outbox = nil, nil
		})
	}
	apart := true
	for x, s := range w.sides {
		apart = apart && s.peer.Link() == 0 && len(s.outbox) == 0
		if w.cuts > 0 && s.peer.Link() != 0 {
			n.add(x, "ends the link", func(w *world) {
				w.cuts--
				w.end(x)
			})
		}
	}
	if w.expiries == 0 || !apart {
		return
	}
	expire := func(w *world) {
		w.expiries--
		w.now += keepFor + 1
	}
	n.add(nodeP, "waits in vain", expire)
	if w.forgets == 0 {
		return
	}
	for x, s := range w.sides {
		n.add(x, "forgets the other node", func(w *world) {
			expire(w)
			w.forget(x, s.peer.opens)
		})
	}
}

// next returns the worlds after each possible event. The first ones are due: they must happen. If none is, it checks the promises.
func (w *world) next() (list []*world, due int) {
	n := successors{from: w}
	n.progress(nodeP)
	n.progress(nodeS)
	due = len(n.list)
	if due == 0 && w.wrong == "" {
		w.wrong = w.atRest()
	}
	n.calls()
	n.faults()
	return n.list, due
}

// run lets the first possible event happen, until there is none.
func (w *world) run() *world {
	for {
		next, _ := w.next()
		if len(next) == 0 {
			return w
		}
		w = next[0]
	}
}

func (w *world) atRest() string {
	for _, m := range w.fates {
		switch {
		case m.due && !m.delivered && !m.reported:
			return silentLoss
		case m.unordered || m.overtaken:
			return noDoubt
		}
	}
	p, s := &w.sides[nodeP], &w.sides[nodeS]
	if p.leaving && !s.gone || !s.gone && (!p.peer.resumed || !p.peer.Idle() || p.peer.KeptBytes() > 0 || p.peer.Owes()) {
		return stuck
	}
	return ""
}
