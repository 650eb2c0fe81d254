//go:build long

package protocol

import (
	"errors"
	"slices"
	"testing"

	"github.com/peercache/peercache/cache"
)

func loadBy(call Call, from uint8) Get {
	g := read(call, from, nearFor)
	g.Load, g.Wait = true, true
	return g
}

// turns returns the numbers of the turns that readers were given, and forgets those answers.
func turns(out *Out) (list []uint64) {
	out.Answers = slices.DeleteFunc(out.Answers, func(a Answer) bool {
		if a.Status == YourTurn {
			list = append(list, a.Turn)
		}
		return a.Status == YourTurn
	})
	return list
}

// turn returns the one turn that was given.
func turn(t *testing.T, out *Out) uint64 {
	t.Helper()
	list := turns(out)
	if len(list) != 1 {
		t.Fatalf("%d readers have the turn, want 1", len(list))
	}
	return list[0]
}

// ends reports the result of the loader that has the turn, as call 100.
func (n *node) ends(turn uint64, r Loaded, out *Out) {
	r.Call, r.Ref, r.Turn, r.Deadline = 100, ref, turn, never
	if k := n.slot.keys.get(ref); k != nil {
		for _, l := range k.loads {
			if l.turn == turn {
				r.From = l.loader
			}
		}
	}
	n.slot.Loaded(&r, now, out)
}

func TestLoadOnceForAll(t *testing.T) {
	n := serving(t, nil)
	var out Out
	for call := Call(1); call <= 3; call++ {
		n.slot.Get(loadBy(call, uint8(call)%3), now, &out)
	}
	id := turn(t, &out)
	wantStatus(t, &out, nil)
	n.ends(id, Loaded{Value: values[7], TTL: later}, &out)
	for _, a := range out.Answers {
		if a.Call != 100 && (!a.Loaded || a.Lease || a.Value[0] != 7) {
			t.Errorf("answer %+v, want a loaded 7 without a lease", a)
		}
	}
	wantStatus(t, &out, map[Call]Status{2: Found, 3: Found, 100: Written})
	if e, _ := n.mem.Peek(ref, cache.Owned); e.Value[0] != 7 || e.Expires != now+later {
		t.Errorf("stored is %+v", e)
	}
	if n.slot.Busy() {
		t.Error("the slot is still busy")
	}
}

func TestLoadResult(t *testing.T) {
	broken := errors.New("broken")
	for _, tt := range []struct {
		name     string
		result   Loaded
		during   func(*node, *Out)
		want     Status // for the reader that waits; 0: it has its answer before
		kept     Status // for the loader
		stored   uint8  // value; 0: none
		negative bool
	}{
		{name: "a value", result: Loaded{Value: values[7]}, want: Found, kept: Written, stored: 7},
		{name: "an error", result: Loaded{Err: broken}, want: Failed, kept: Changed},
		{name: "nothing, not remembered", result: Loaded{Missing: true}, want: Missing, kept: Changed},
		{name: "nothing, remembered", result: Loaded{Missing: true, Recall: later}, want: Missing, kept: Written, negative: true},
		{name: "a value that was overwritten meanwhile", result: Loaded{Value: values[7]}, want: Found, kept: Changed, stored: 2, during: func(n *node, out *Out) {
			n.slot.Write(set(9, 2, never), now, out)
		}},
		{name: "overwritten and evicted meanwhile", result: Loaded{Value: values[7]}, want: Found, kept: Changed, during: func(n *node, out *Out) {
			n.slot.Write(set(9, 2, never), now, out)
			n.mem.evict()
		}},
		{name: "cleared meanwhile", result: Loaded{Value: values[7]}, want: Found, kept: Changed, during: func(n *node, _ *Out) {
			n.gen.Raise(Scope{Cache: 1}, Generation{})
		}},
		{name: "the slot was lost meanwhile", result: Loaded{Value: values[7]}, kept: Changed, during: func(n *node, out *Out) {
			sc := scenario{tables: []tableSpec{ownB}}
			sc.prepare()
			n.slot.Switch(sc.built[0], false, now, out)
			wantStatus(t, out, map[Call]Status{2: NotMine})
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := serving(t, nil)
			var out Out
			n.slot.Get(loadBy(1, 1), now, &out)
			n.slot.Get(loadBy(2, 2), now, &out)
			id := turn(t, &out)
			if tt.during != nil {
				tt.during(n, &out)
			}
			out.Reset()
			n.ends(id, tt.result, &out)
			want := map[Call]Status{2: tt.want, 100: tt.kept}
			if tt.want == 0 {
				delete(want, 2)
			}
			wantStatus(t, &out, want)
			e, ok := n.mem.Peek(ref, cache.Owned)
			switch {
			case tt.negative:
				if !e.Negative || !e.Tombstone {
					t.Errorf("stored is %+v, want nothing", e)
				}
				n.slot.Get(loadBy(3, 1), now, &out)
				wantStatus(t, &out, map[Call]Status{3: Missing})
			case ok != (tt.stored != 0) || ok && e.Value[0] != tt.stored:
				t.Errorf("stored is %+v, want %d", e, tt.stored)
			}
			n.ends(id, tt.result, &out)
			wantStatus(t, &out, map[Call]Status{100: Changed}) // it has ended
		})
	}
}

func TestWriteStartsANewLoad(t *testing.T) {
	n := serving(t, func(sh *Shared) { sh.MaxQueued = 2 })
	var out Out
	n.slot.Get(loadBy(1, 1), now, &out)
	n.slot.Write(set(2, 2, never), now, &out)
	n.mem.evict()
	n.slot.Get(loadBy(3, 1), now, &out)
	n.gen.Raise(Scope{Cache: 1}, Generation{})
	n.slot.Get(loadBy(4, 1), now, &out)
	if list := turns(&out); len(list) != 2 || list[0] == list[1] {
		t.Fatalf("turns %v, want two", list)
	}
	wantStatus(t, &out, map[Call]Status{2: Written, 4: Overloaded})
}

func TestLoadRevokesFirst(t *testing.T) {
	n := lentToB(t, nil)
	n.mem.evict()
	var out Out
	n.slot.Get(loadBy(3, 2), now, &out)
	if len(turns(&out)) != 0 || len(sent(&out, Revoke)) != 1 {
		t.Fatalf("%d revocations, want one before the load", len(sent(&out, Revoke)))
	}
	n.slot.Write(set(4, 4, never), now, &out) // waits until that is done
	nonce := sent(&out, Revoke)[0].Message.Nonce
	n.slot.Handle(member(1), &Message{Kind: Revoked, Ref: ref, Nonce: nonce}, now, &out)
	id := turn(t, &out)
	wantStatus(t, &out, map[Call]Status{4: Written})
	n.ends(id, Loaded{Value: values[3]}, &out)
	if e, _ := n.mem.Peek(ref, cache.Owned); e.Value[0] != 4 {
		t.Errorf("stored is %d, want 4", e.Value[0])
	}
}

// If a lease holder does not answer, no reader gets the turn. The one that waits is told so at
// its deadline, and loads by itself.
func TestLoadBehindASilentLeaseHolder(t *testing.T) {
	n := lentToB(t, nil)
	n.mem.evict()
	var out Out
	g := loadBy(3, 2)
	g.Deadline = now + 5
	n.slot.Get(g, now, &out)
	out.Reset()
	if due := n.slot.Due(); due > now+5 {
		t.Errorf("the slot looks again at %v, want %v", due, now+5)
	}
	n.slot.Tick(now+5, &out)
	wantStatus(t, &out, map[Call]Status{3: Unavailable})
}

// A load that runs while the slot is lost and comes back is not stored.
func TestLoadAcrossALoss(t *testing.T) {
	n := serving(t, nil)
	var out Out
	n.slot.Get(loadBy(1, 0), now, &out)
	id := turn(t, &out)
	out.Reset()
	sc := scenario{tables: []tableSpec{ownA, ownB}}
	sc.prepare()
	n.slot.Switch(sc.built[1], false, now, &out)
	out.Reset()
	n.slot.Switch(sc.built[0], false, now, &out)
	// B deleted the key while it served.
	deleted := []Item{{Ref: ref, Version: 77, Tombstone: true, Left: later}}
	grantAll(n, sent(&out, Take), []Message{{Term: Term{9, member(1)}, Content: deleted}, {}}, &out)
	if !n.slot.Active() {
		t.Fatal("the slot is not active again")
	}
	out.Reset()
	n.ends(id, Loaded{Value: values[7]}, &out)
	wantStatus(t, &out, map[Call]Status{100: Changed})
	if e, ok := n.mem.Peek(ref, cache.Owned); ok && !e.Tombstone {
		t.Errorf("the result of the old load is stored: %+v", e)
	}
}

// If the most readers are waiting, one more is refused and no second loader runs.
func TestLoadRefusesTooManyReaders(t *testing.T) {
	n := serving(t, func(sh *Shared) { sh.MaxParked = 1 })
	var out Out
	for call := Call(1); call <= 3; call++ {
		n.slot.Get(loadBy(call, 1), now, &out)
	}
	turn(t, &out)
	wantStatus(t, &out, map[Call]Status{3: Overloaded})
}

// A load is refused if the queue of writes is full. Later the key can be loaded.
func TestLoadBehindAFullQueue(t *testing.T) {
	n := serving(t, func(sh *Shared) { sh.MaxQueued = 1 })
	const soon = now + 5
	n.slot.lender.oldLeasesEnd = now + nearFor // so a write waits for all members
	var out Out
	n.slot.Write(del(1, soon), now, &out)
	n.slot.Write(set(2, 2, soon), now, &out)
	n.slot.Get(loadBy(3, 1), now, &out)
	wantStatus(t, &out, map[Call]Status{3: Overloaded})
	n.slot.Tick(soon, &out)
	n.slot.Tick(now+nearFor, &out)
	out.Reset()
	n.slot.Get(loadBy(4, 1), now+2*nearFor, &out)
	n.slot.Tick(now+3*nearFor, &out)
	turn(t, &out)
}

// A reader that does not wait learns at once that another one loads.
func TestLoadWithoutWaiting(t *testing.T) {
	n := serving(t, nil)
	var out Out
	n.slot.Get(loadBy(1, 1), now, &out)
	turn(t, &out)
	g := loadBy(2, 2)
	g.Wait = false
	n.slot.Get(g, now, &out)
	wantStatus(t, &out, map[Call]Status{2: Loading})
}

// A loader keeps its turn while it says that it still loads. When it is silent or gone, the next
// reader gets a turn, and the old result is not stored.
func TestSilentLoaderLosesItsTurn(t *testing.T) {
	for _, gone := range []bool{false, true} {
		n := serving(t, nil)
		var out Out
		n.slot.Get(loadBy(1, 1), now, &out)
		first := turn(t, &out)
		n.slot.Get(loadBy(2, 2), now, &out)
		half := now + turnFor/2
		n.slot.Handle(member(1), &Message{Kind: StillLoading, Ref: ref, Nonce: first}, half, &out)
		n.slot.Tick(now+turnFor, &out)
		if len(turns(&out)) != 0 {
			t.Fatal("a loader that still loads has lost its turn")
		}
		if gone {
			n.slot.Gone(member(1), half, &out)
		} else {
			if due := n.slot.Due(); due > half+turnFor {
				t.Errorf("the slot looks again at %v, want %v", due, half+turnFor)
			}
			n.slot.Tick(half+turnFor, &out)
		}
		second := turn(t, &out)
		n.ends(first, Loaded{Value: values[1]}, &out)
		wantStatus(t, &out, map[Call]Status{100: Changed})
		n.ends(second, Loaded{Value: values[2]}, &out)
		wantStatus(t, &out, map[Call]Status{100: Written})
		if e, _ := n.mem.Peek(ref, cache.Owned); e.Value[0] != 2 {
			t.Errorf("stored is %d, want 2", e.Value[0])
		}
	}
}

// Call 2 is from a member that goes, and call 3 from a client, which is in no table.
func TestGoneMemberGetsNoTurn(t *testing.T) {
	const leaver, client = 1, 7
	for _, waitsFor := range []string{"its own loader", "a revocation", "the slot"} {
		n := serving(t, nil)
		var out Out
		switch waitsFor {
		case "its own loader":
			n.slot.Get(loadBy(1, leaver), now, &out)
		case "a revocation":
			n.slot.Write(set(1, 1, never), now, &out)
			n.slot.Get(read(1, 2, nearFor), now, &out)
			n.mem.evict()
		case "the slot":
			n.slot.Switch(n.slot.table, true, now, &out)
		}
		out.Answers = nil
		n.slot.Get(loadBy(2, leaver), now, &out)
		n.slot.Get(loadBy(3, client), now, &out)
		wantStatus(t, &Out{Answers: out.Answers}, nil)
		n.slot.Gone(member(leaver), now, &out)
		for _, e := range sent(&out, Take) {
			n.slot.Handle(e.To, &Message{Kind: Grant, Nonce: e.Message.Nonce}, now, &out)
		}
		for _, e := range sent(&out, Revoke) {
			n.slot.Handle(e.To, &Message{Kind: Revoked, Ref: ref, Nonce: e.Message.Nonce}, now, &out)
		}
		t.Log("the leaver has waited for", waitsFor)
		wantStatus(t, &out, map[Call]Status{2: Unavailable, 3: YourTurn})
	}
}

// A member declines only its own turn, and only one that it has neither received nor renewed.
func TestDeclinedTurnPassesOn(t *testing.T) {
	for _, state := range []string{"lost", "received", "renewed", "foreign"} {
		n := serving(t, nil)
		var out Out
		n.slot.Get(loadBy(1, 1), now, &out)
		first := turn(t, &out)
		n.slot.Get(loadBy(2, 2), now, &out)
		from, declines := member(1), Message{Kind: NotLoading, Ref: ref}
		switch state {
		case "received":
			declines.Nonce = first
		case "renewed":
			n.slot.Handle(from, &Message{Kind: StillLoading, Ref: ref, Nonce: first}, now, &out)
		case "foreign":
			from = member(2)
		}
		n.slot.Handle(from, &declines, now, &out)
		if passed := len(turns(&out)) == 1; passed != (state == "lost") {
			t.Errorf("a %s turn passes on: %v", state, passed)
		}
	}
}

// One reader at a time replaces a value that stays readable. What was written meanwhile stays.
func TestRefresh(t *testing.T) {
	for _, tt := range []struct {
		name   string
		during func(*node, *Out)
		result Loaded
		kept   Status
		want   uint8
	}{
		{"a new value", nil, Loaded{Value: values[2]}, Written, 2},
		{"the source has none", nil, Loaded{Missing: true}, Written, 0},
		{"the source fails", nil, Loaded{Err: errors.New("broken")}, Changed, 1},
		{"the key was written", func(n *node, out *Out) { n.slot.Write(set(9, 3, never), now, out) }, Loaded{Value: values[2]}, Changed, 3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := serving(t, nil)
			var out Out
			n.slot.Write(set(1, 1, never), now, &out)
			out.Reset()
			e, _ := n.mem.Peek(ref, cache.Owned)
			g := loadBy(2, 1)
			g.Over = e.Version
			n.slot.Get(g, now, &out)
			id := turn(t, &out)
			g.Call = 3
			n.slot.Get(g, now, &out)
			n.slot.Get(read(4, 2, 0), now, &out)
			wantStatus(t, &out, map[Call]Status{3: Loading, 4: Found})
			if tt.during != nil {
				tt.during(n, &out)
				out.Reset()
			}
			n.ends(id, tt.result, &out)
			wantStatus(t, &out, map[Call]Status{100: tt.kept})
			if e, _ := n.mem.Peek(ref, cache.Owned); tt.want == 0 != e.Tombstone || tt.want != 0 && e.Value[0] != tt.want {
				t.Errorf("the entry is %+v, want %d", e, tt.want)
			}
			n.slot.Tick(now+turnFor, &out)
			if n.slot.keys.get(ref) != nil {
				t.Error("the turn has not ended")
			}
		})
	}
}

// A value that has lost its tag is stored again, although that tag keeps changing.
func TestLoadForgetsLostTags(t *testing.T) {
	n := serving(t, nil)
	var out Out
	invalidate := func() { n.gen.Raise(doInvalidate.scope(), Generation{}) }
	n.slot.Get(loadBy(1, 1), now, &out)
	n.slot.Get(loadBy(2, 2), now, &out)
	invalidate()
	n.ends(turn(t, &out), Loaded{Value: values[1], Tags: theTag}, &out)
	second := turn(t, &out)

	invalidate()
	n.slot.Get(loadBy(3, 1), now, &out)
	n.ends(second, Loaded{Value: values[2]}, &out)
	out = Out{}

	invalidate()
	n.slot.Get(loadBy(4, 2), now, &out)
	last := turn(t, &out)
	invalidate()
	n.slot.Get(loadBy(5, 0), now, &out)
	n.ends(last, Loaded{Value: values[3]}, &out)
	wantStatus(t, &out, map[Call]Status{5: Found, 100: Written})
}

// The waiters of an outdated load query for themselves only once a load has been overtaken by a newer one.
func TestWaitersLeaveOnlyAfterAnOvertakenLoad(t *testing.T) {
	for _, tt := range []struct {
		name  string
		fails int // the index of the load
		want  Status
	}{
		{"an older load fails", 0, Unavailable},
		{"the newest gives its turn back", 2, Loading},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := serving(t, nil)
			var out Out
			change := func() { n.gen.Raise(Scope{Cache: 1}, Generation{}) }
			waiter := loadBy(3, 0)
			waiter.Deadline = now + 5
			n.slot.Get(loadBy(1, 1), now, &out)
			change()
			n.slot.Get(loadBy(2, 2), now, &out)
			n.slot.Get(waiter, now, &out)
			change()
			n.slot.Get(loadBy(4, 1), now, &out)
			n.ends(turns(&out)[tt.fails], Loaded{Err: errors.New("no result")}, &out)
			out.Reset()
			n.slot.Tick(waiter.Deadline, &out)
			wantStatus(t, &out, map[Call]Status{3: tt.want})
		})
	}
}
