//go:build long

package protocol

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// This is a model checker for the invalidation of one tag. It runs the real Clears of three members
// through all orders of these events: a message arrives, A sends again, A gives up on C, time passes,
// and a member stores a value with the tag. C may get its messages however late.

const (
	earlierValueStays = "a value stays that was stored before its member picked a version"
	laterValueRemoved = "a value is removed that was stored after the invalidation had returned"
	neverReturns      = "the invalidation never returns"
)

// tagMember is a member's clock, and its version of the tag. It is its own Clock and Generations.
type tagMember struct {
	Clock
	Generations
	wall, last, tag uint64
	earlier         uint64 // the highest version that it made before its tag was above all that it had
}

func (m *tagMember) Present() uint64 { return max(m.wall, m.last) }
func (m *tagMember) Later(version uint64, d time.Duration) uint64 {
	return version + uint64(d.Milliseconds())
}
func (m *tagMember) Latest(Scope) Generation       { return Generation{Count: max(m.tag, m.last)} }
func (m *tagMember) Forget(Scope, Generation) bool { return false }
func (m *tagMember) Raise(s Scope, above Generation) Generation {
	return m.Merge(s, Generation{Count: max(above.Count, m.Present()) + 1})
}

func (m *tagMember) Merge(_ Scope, g Generation) Generation {
	m.tag, m.last = max(m.tag, g.Count), max(m.last, g.Count)
	return Generation{Count: m.tag}
}

type tagPacket struct {
	from Member
	Envelope
}

type tagWorld struct {
	members [3]tagMember
	clears  Clears // A's; the others have none open
	packets []tagPacket
	tagEvents
	trace string
}

type tagEvents struct {
	resent, gaveUp, waited, returned bool
	stores                           int
	later                            uint64 // the lowest version that was made after the return
}

// at lets member x take an event in a copy of the world.
func (w tagWorld) at(x uint8, what string, f func(w *tagWorld, c *Clears, out *Out)) *tagWorld {
	m := &w.members[x]
	sh := &Shared{Self: member(x), Clock: m, Generations: m, MaxQueued: 1, Resend: later}
	w.clears, w.packets, w.trace = cloneClears(&w.clears, sh), slices.Clone(w.packets), w.trace+"\n  "+letter(x)+": "+what
	c, out := &w.clears, new(Out)
	if x != 0 {
		c = NewClears(sh)
	}
	f(&w, c, out)
	for _, e := range out.Messages {
		w.packets = append(w.packets, tagPacket{member(x), e})
	}
	w.returned = w.returned || len(out.Answers) > 0
	return &w
}

func (w *tagWorld) next() (list []*tagWorld) {
	for i, p := range w.packets {
		list = append(list, w.at(index(p.To), "gets "+p.String(), func(w *tagWorld, c *Clears, out *Out) {
			w.packets = slices.Delete(w.packets, i, i+1)
			c.Handle(p.from, &p.Message, now, out)
		}))
	}
	if !w.resent && !w.returned {
		list = append(list, w.at(0, "sends again", func(w *tagWorld, c *Clears, out *Out) {
			w.resent = true
			c.Tick(now+later, out)
		}))
	}
	if !w.gaveUp && !w.returned {
		list = append(list, w.at(0, "gives up on C", func(w *tagWorld, c *Clears, out *Out) {
			w.gaveUp = true
			c.Gone(member(2), out)
		}))
	}
	if !w.waited {
		list = append(list, w.at(0, "time passes", func(w *tagWorld, _ *Clears, _ *Out) {
			w.waited = true
			for x := range w.members {
				w.members[x].wall += 1000
			}
		}))
	}
	if w.stores == 0 {
		list = append(list, w.at(1, "stores a value", (*tagWorld).store))
	}
	return list
}

// store stores a value at B. A has it as a backup, and C hears of its version.
func (w *tagWorld) store(*Clears, *Out) {
	w.stores++
	b := &w.members[1]
	version := b.Present() + 1
	for x := range w.members {
		w.members[x].last = max(w.members[x].last, version)
	}
	switch {
	case w.returned:
		w.later = version
	case b.tag <= b.earlier:
		b.earlier = version
	}
}

func (p tagPacket) String() string {
	m := &p.Message
	return fmt.Sprint(m.Kind, " ", p.from, ">", p.To, " version ", m.Generation.Count, " limit ", m.Limit, " prior ", m.Prior)
}

func (w *tagWorld) wrong() string {
	for x, m := range w.members {
		if w.later != 0 && m.tag >= w.later { // a tag's version spreads to all members
			return laterValueRemoved
		}
		if w.returned && (x != 2 || !w.gaveUp) && m.tag < max(w.members[1].earlier, w.members[0].earlier) {
			return earlierValueStays
		}
	}
	if !w.returned && len(w.packets) == 0 {
		return neverReturns
	}
	return ""
}

func (w *tagWorld) state() string {
	var packets []string
	for _, p := range w.packets {
		packets = append(packets, p.String())
	}
	slices.Sort(packets)
	state := fmt.Sprint(w.members, w.tagEvents, packets)
	for _, x := range w.clears.open {
		state += fmt.Sprint(x.gen, x.prior, x.first, x.wait, x.tag)
	}
	return state
}

// searchTags returns the first error, and the way to it.
func searchTags(most int) (why, trace string, states int) {
	seen := make(map[string]bool)
	var open []*tagWorld
	for _, ahead := range []uint64{0, 5000} { // B's clock
		w := tagWorld{clears: *NewClears(nil)}
		w.members = [3]tagMember{{wall: 10, last: 5, earlier: 5}, {wall: 10 + ahead, last: 5 + ahead, earlier: 5 + ahead}, {wall: 10}}
		open = append(open, w.at(0, "invalidates", func(_ *tagWorld, c *Clears, out *Out) {
			c.Switch(&Table{Reach: membersOf(inABC)}, now, out)
			c.Start(1, Scope{Tag: 7}, never, now, out)
		}))
	}
	for ; len(open) > 0 && len(seen) < most; open = open[1:] {
		if why := open[0].wrong(); why != "" {
			return why, open[0].trace, len(seen)
		}
		for _, w := range open[0].next() {
			if state := w.state(); !seen[state] {
				seen[state] = true
				open = append(open, w)
			}
		}
	}
	return "", "", len(seen)
}

// tagStates bounds the search unless -search.max is higher. It visits short traces first.
const tagStates = 5000

func TestSearchTags(t *testing.T) {
	why, trace, states := searchTags(max(tagStates, *searchMax))
	if why != "" {
		t.Errorf("%s:%s", why, trace)
	}
	t.Logf("%d states", states)
}
