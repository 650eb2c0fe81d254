//go:build long

package protocol

import (
	"maps"
	"slices"
	"testing"
	"time"
)

// clearers returns the clears of members that all know each other.
func clearers(count uint8) []*node {
	sc := scenario{tables: []tableSpec{{members: 1<<count - 1}}}
	sc.prepare()
	var list []*node
	for x := range count {
		n := newNode(member(x), sc.limits(), false)
		n.clears.Switch(sc.built[0], now, &Out{})
		list = append(list, n)
	}
	return list
}

// pass delivers messages until none is left, and returns how the calls ended. Next chooses
// the message.
func pass(nodes []*node, out *Out, from uint8, next func(n int) int) map[Call]Status {
	type post struct {
		from uint8
		Envelope
	}
	ended := make(map[Call]Status)
	var list []post
	for {
		for _, e := range out.Messages {
			list = append(list, post{from, e})
		}
		for _, a := range out.Answers {
			ended[a.Call] = a.Status
		}
		out.Reset()
		if len(list) == 0 {
			return ended
		}
		i := next(len(list))
		p := list[i]
		list = append(list[:i:i], list[i+1:]...)
		from = index(p.To)
		nodes[from].clears.Handle(member(p.from), &p.Message, now, out)
	}
}

func TestTwoClearsAtATime(t *testing.T) {
	for name, next := range map[string]func(int) int{
		"first come, first served": func(int) int { return 0 },
		"last come, first served":  func(n int) int { return n - 1 },
	} {
		t.Run(name, func(t *testing.T) {
			nodes := clearers(3)
			var a, b Out
			nodes[0].clears.Start(1, Scope{Cache: ref.Cache}, never, now, &a)
			nodes[1].clears.Start(2, Scope{Cache: ref.Cache}, never, now, &b)
			// A's messages first, so that the two clears meet at C.
			all := pass(nodes, &a, 0, next)
			for call, s := range pass(nodes, &b, 1, next) {
				all[call] = s
			}
			if all[1] != Written || all[2] != Written {
				t.Fatalf("the clears ended with %v", all)
			}
			want := nodes[0].gen.now
			for _, n := range nodes {
				if n.gen.now != want || want.Count < 2 {
					t.Errorf("generations %+v and %+v, want the same and at least 2", n.gen.now, want)
				}
				if n.clears.Open() != 0 {
					t.Errorf("%d clears are open", n.clears.Open())
				}
			}
		})
	}
}

func TestClearAsksMembersThatOthersKnow(t *testing.T) {
	nodes := clearers(2)
	third := clearers(3)
	nodes = append(nodes, third[2])
	nodes[1].clears.Switch(third[0].clears.table, now, &Out{}) // B knows C, A does not
	var out Out
	nodes[0].clears.Start(1, Scope{Cache: ref.Cache}, never, now, &out)
	if got := pass(nodes, &out, 0, func(int) int { return 0 }); got[1] != Written {
		t.Fatalf("the clear ended with %v", got)
	}
	if nodes[2].gen.now.Count != 1 {
		t.Errorf("C has generation %+v", nodes[2].gen.now)
	}
}

// A member that knows exactly the members that were asked names none in its answer.
func TestClearedNamesOthersOnly(t *testing.T) {
	nodes := clearers(3)
	fewer := clearers(2)[0].clears.table
	var out Out
	nodes[0].clears.Start(1, Scope{Cache: ref.Cache}, never, now, &out)
	clear := sent(&out, Clear)[0].Message
	for want, n := range []*node{nodes[1], nodes[2]} {
		if want > 0 {
			n.clears.Switch(fewer, now, &Out{})
		}
		var answer Out
		n.clears.Handle(member(0), &clear, now, &answer)
		if got := sent(&answer, Cleared)[0].Message.Members; len(got) != 2*want {
			t.Errorf("%d members are named, want %d", len(got), 2*want)
		}
	}
}

func TestClearAloneIsDoneAtOnce(t *testing.T) {
	nodes := clearers(1)
	var out Out
	nodes[0].clears.Start(1, Scope{Cache: ref.Cache}, never, now, &out)
	wantStatus(t, &out, map[Call]Status{1: Written})
}

func TestClearRisesAboveOthers(t *testing.T) {
	nodes := clearers(2)
	nodes[1].gen.now = Generation{Count: 5, Raiser: member(1)}
	var out Out
	nodes[0].clears.Start(1, Scope{Cache: ref.Cache}, never, now, &out)
	if got := pass(nodes, &out, 0, func(int) int { return 0 }); got[1] != Written {
		t.Fatalf("the clear ended with %v", got)
	}
	for _, n := range nodes {
		if n.gen.now.Count != 6 {
			t.Errorf("generation %+v, want one above the 5 that was there", n.gen.now)
		}
	}
}

// A member that hears of an invalidated tag has a version for the tag at once that is above all
// it had. Otherwise it would accept a write that depends on a read from before.
func TestInvalidationIsAboveEarlierReads(t *testing.T) {
	for _, next := range []func(int) int{func(int) int { return 0 }, func(n int) int { return n - 1 }} {
		nodes := clearers(3)
		for i, n := range nodes {
			n.clock.last = uint64(5 * i)
		}
		var out Out
		nodes[0].clears.Start(1, Scope{Tag: 7}, never, now, &out)
		clear := sent(&out, Clear)[0]
		b := nodes[index(clear.To)]
		before := b.clock.last
		b.clears.Handle(member(0), &clear.Message, now, new(Out))
		if b.mem.tag <= before {
			t.Errorf("the tag has version %d, and there was a read at %d", b.mem.tag, before)
		}
		if got := pass(nodes, &out, 0, next); got[1] != Written {
			t.Fatalf("the invalidation ended with %v", got)
		}
		for _, n := range nodes {
			if n.mem.tag != nodes[0].mem.tag || n.mem.tag <= 10 {
				t.Errorf("the tag has the versions %d and %d, want the same and above 10", n.mem.tag, nodes[0].mem.tag)
			}
		}
	}
}

func TestClearDeadlineAndGone(t *testing.T) {
	nodes := clearers(3)
	n := nodes[0]
	var out Out
	n.clears.Start(1, Scope{Cache: ref.Cache}, now+5, now, &out)
	n.clears.Start(2, Scope{Cache: ref.Cache}, never, now, &out)
	out.Reset()
	n.clears.Tick(now+5, &out)
	if len(out.Answers) != 1 || len(out.Answers[0].Unconfirmed) != 2 {
		t.Fatalf("answers %+v, want one that names two members", out.Answers)
	}
	wantStatus(t, &out, map[Call]Status{1: Partial})
	n.clears.Tick(now+n.shared.Resend, &out)
	if got := sent(&out, Clear); len(got) != 4 {
		t.Errorf("%d messages were sent again, want 4", len(got))
	}
	wantStatus(t, &out, nil)
	n.clears.Gone(member(1), &out)
	wantStatus(t, &out, nil)
	n.clears.Switch(clearers(2)[0].clears.table, now, &out) // without C
	wantStatus(t, &out, map[Call]Status{2: Written})
}

func TestTooManyClears(t *testing.T) {
	nodes := clearers(2)
	n := nodes[0]
	n.shared.MaxQueued = 1
	var out Out
	n.clears.Start(1, Scope{Cache: ref.Cache}, never, now, &out)
	n.clears.Start(2, Scope{Cache: ref.Cache}, never, now+time.Second, &out)
	wantStatus(t, &out, map[Call]Status{2: Overloaded})
}

// chain returns A and B. Only B has C.
func chain() []*node {
	nodes := clearers(2)
	nodes[1].clears.Switch(clearers(3)[0].clears.table, now, &Out{})
	return nodes
}

// passWithoutC is like pass, but the messages from A to C are lost.
func passWithoutC(nodes []*node, out *Out, at time.Duration) map[Call]Status {
	ended := make(map[Call]Status)
	for !out.Empty() {
		var answers Out
		for _, e := range out.Messages {
			if e.To == member(nodeB) {
				nodes[nodeB].clears.Handle(member(nodeA), &e.Message, at, &answers)
			}
		}
		for _, a := range out.Answers {
			ended[a.Call] = a.Status
		}
		out.Reset()
		for _, e := range answers.Messages {
			nodes[nodeA].clears.Handle(member(nodeB), &e.Message, at, out)
		}
	}
	return ended
}

// A has never had C, or has dropped it while it was joining, or long ago.
func TestClearWaitsWhileAStrangerIsNamed(t *testing.T) {
	for _, scope := range []Scope{{Cache: ref.Cache}, {Tag: 7}} {
		nodes := chain()
		a := &nodes[nodeA].clears
		a.shared.Resend = time.Second
		var out Out
		a.Start(1, scope, never, now, &out)
		for at := now; at < now+time.Minute; at += time.Second {
			a.Tick(at, &out)
			if ended := passWithoutC(nodes, &out, at); len(ended) > 0 {
				t.Fatalf("%+v: the clear has ended with %v while B has C", scope, ended)
			}
		}
		nodes[nodeB].clears.Switch(a.table, now+time.Minute, &Out{})
		a.Tick(now+2*time.Minute, &out)
		if ended := passWithoutC(nodes, &out, now+2*time.Minute); ended[1] != Written {
			t.Errorf("%+v: the clear has ended with %v after B has dropped C", scope, ended)
		}
	}
}

func TestClearWaitsForAJoinerThatIsDroppedMeanwhile(t *testing.T) {
	nodes := chain()
	a := &nodes[nodeA].clears
	withoutC, withJoiner := a.table, *a.table
	withJoiner.Reach = membersOf(inABC)
	var out Out
	a.Switch(&withJoiner, now, &out)
	a.Start(1, Scope{Cache: ref.Cache}, never, now, &out)
	passWithoutC(nodes, &out, now)
	a.Switch(withoutC, now, &out)
	if ended := passWithoutC(nodes, &out, now); len(ended) > 0 {
		t.Errorf("the clear has ended with %v while B has C", ended)
	}
}

func TestFailedClearsDoNotPileUp(t *testing.T) {
	nodes := chain()
	a := &nodes[nodeA].clears
	a.shared.Resend, a.shared.MaxQueued = time.Second, 1
	at := now
	for call := Call(1); call <= 3; call++ {
		var out Out
		before := nodes[nodeB].gen.now
		a.Start(call, Scope{Cache: ref.Cache}, at+3*time.Second, at, &out)
		ended := passWithoutC(nodes, &out, at)
		for range 5 {
			at += time.Second
			a.Tick(at, &out)
			maps.Copy(ended, passWithoutC(nodes, &out, at))
		}
		if ended[call] != Partial || nodes[nodeB].gen.now == before || a.Open() != 0 {
			t.Fatalf("clear %d has ended with %v, B has the generation %+v, and %d are open", call, ended, nodes[nodeB].gen.now, a.Open())
		}
	}
}

func TestClearAsksAMemberThatIsBack(t *testing.T) {
	n := serving(t, nil)
	sc := scenario{tables: []tableSpec{{members: inAC}, ownA}}
	sc.prepare()
	var out Out
	n.clears.Start(1, Scope{Cache: ref.Cache}, never, now, &out)
	n.clears.Switch(sc.built[0], now, &out)
	out.Reset()
	n.clears.Switch(sc.built[1], now, &out)
	if asked := sent(&out, Clear); len(asked) != 1 || asked[0].To != member(1) {
		t.Errorf("the clear asks %+v, want B", asked)
	}
}

// A drops C, which B still has. That may be before the clear, after B's answer, or while that answer is on its way.
func TestClearWaitsUntilAllHaveDroppedAMember(t *testing.T) {
	for _, when := range []string{"before", "after the answer", "during the answer"} {
		nodes := clearers(3)
		a, b := &nodes[0].clears, &nodes[1].clears
		withoutC := *clearers(2)[0].clears.table
		withoutC.MayReturn = []Member{member(nodeC)}
		var out, answer Out
		if when == "before" {
			a.Switch(&withoutC, now, &out)
		}
		a.Start(1, Scope{Cache: ref.Cache}, now+later, now, &out)
		b.Handle(member(nodeA), &sent(&out, Clear)[0].Message, now, &answer)
		out.Reset()
		if when == "during the answer" {
			a.Switch(&withoutC, now, &out)
		}
		a.Handle(member(nodeB), &sent(&answer, Cleared)[0].Message, now, &out)
		if when == "after the answer" {
			a.Switch(&withoutC, now, &out)
		}
		if ended := passWithoutC(nodes, &out, now); len(ended) > 0 {
			t.Fatalf("%s: the clear has ended with %v while B has C", when, ended)
		}
		a.Tick(now+later, &out)
		if len(out.Answers) != 1 || out.Answers[0].Status != Partial || !slices.Contains(out.Answers[0].Unconfirmed, member(nodeC)) {
			t.Fatalf("%s: the answers are %+v, want one that names C", when, out.Answers)
		}
		b.Switch(&withoutC, now, &Out{})
		a.Tick(never-time.Hour, &out)
		if passWithoutC(nodes, &out, now); a.Open() != 0 {
			t.Errorf("%s: the clear is still open after B has dropped C", when)
		}
	}
}
