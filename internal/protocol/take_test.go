//go:build long

package protocol

import (
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

func TestCopiesThatCount(t *testing.T) {
	term := func(count uint64) Term { return Term{Count: count, Raiser: 9} }
	for _, tt := range []struct {
		name   string
		grants []grant
		want   []Member
	}{
		{name: "nobody has a copy", grants: []grant{{from: 1}, {from: 2}}},
		{name: "one", grants: []grant{{from: 1}, {from: 2, Message: Message{Term: term(1)}}}, want: []Member{2}},
		{name: "two lineages", grants: []grant{{from: 1, Message: Message{Term: Term{1, 8}}}, {from: 2, Message: Message{Term: term(3)}}}, want: []Member{1, 2}},
		{name: "merged into another", grants: []grant{{from: 1, Message: Message{Term: Term{1, 8}}}, {from: 2, Message: Message{Term: term(3), Merged: []Copy{{1, Term{1, 8}, 0}}}}}, want: []Member{2}},
		{name: "merged into one that is lost", grants: []grant{{from: 1, Message: Message{Term: Term{1, 8}}}, {from: 2, Message: Message{Merged: []Copy{{1, Term{1, 8}, 0}}}}}},
		{name: "only another member's copy of that term was merged", grants: []grant{{from: 1, Message: Message{Term: Term{1, 8}}}, {from: 2, Message: Message{Term: term(3), Merged: []Copy{{2, Term{1, 8}, 0}}}}}, want: []Member{1, 2}},
		{name: "two terms of one owner", grants: []grant{{from: 1, Message: Message{Term: term(1)}}, {from: 2, Message: Message{Term: term(3)}}}, want: []Member{2}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got []Member
			for _, g := range copiesThatCount(tt.grants) {
				got = append(got, g.from)
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("the copies of %v count, want those of %v", got, tt.want)
			}
		})
	}
}

func item(value uint8, version uint64) []Item {
	return []Item{{Ref: ref, Value: values[value], Version: version}}
}

// grantAll answers the takes with those grants, the fetches with their Content, and then the syncs.
func grantAll(n *node, takes []Envelope, grants []Message, out *Out) {
	content := make(map[Member]*Message)
	for i, m := range grants {
		m.Kind, m.Nonce = Grant, takes[i].Message.Nonce
		if len(m.Content) > 0 {
			m.Have = cache.Digest{Count: uint32(len(m.Content)), Sum: 2 * m.Content[0].Version}
		}
		content[takes[i].To] = &m
		n.slot.Handle(takes[i].To, &m, now, out)
	}
	for _, f := range out.Fetches {
		m := content[f.From]
		n.slot.Fetched(f, &Piece{Items: m.Content, Floor: m.Floor, Last: true}, now, out)
	}
	confirmSyncs(n, out)
}

func TestLineagesMerge(t *testing.T) {
	for _, tt := range []struct {
		name         string
		a, c         Message
		value        uint8
		floor, known uint64
	}{
		{name: "the newer version wins", a: Message{Term: Term{1, 1}, Content: item(1, 5)}, c: Message{Term: Term{2, 3}, Content: item(2, 6)}, value: 2, known: 3},
		{name: "whoever comes first", a: Message{Term: Term{1, 1}, Content: item(1, 7)}, c: Message{Term: Term{2, 3}, Content: item(2, 6)}, value: 1, known: 3},
		{name: "below the other's floor", a: Message{Term: Term{1, 1}, Content: item(1, 5)}, c: Message{Term: Term{2, 3}, Floor: floorOf(5)}, floor: 5, known: 3},
		{name: "below the other's floor, and newer than what it has", a: Message{Term: Term{1, 1}, Content: item(1, 5)}, c: Message{Term: Term{2, 3}, Content: item(2, 3), Floor: floorOf(5)}, floor: 5, known: 3},
		{name: "below the other's floor, which has it too", a: Message{Term: Term{1, 1}, Content: item(1, 5)}, c: Message{Term: Term{2, 3}, Content: item(1, 5), Floor: floorOf(7)}, value: 1, floor: 7, known: 3},
		{name: "below both floors, and both have it", a: Message{Term: Term{1, 1}, Content: item(1, 5), Floor: floorOf(6)}, c: Message{Term: Term{2, 3}, Content: item(1, 5), Floor: floorOf(7)}, value: 1, floor: 7, known: 3},
		{name: "above the other's floor", a: Message{Term: Term{1, 1}, Content: item(1, 6)}, c: Message{Term: Term{2, 3}, Floor: floorOf(5)}, value: 1, floor: 5, known: 3},
		{name: "its own floor does not matter", a: Message{Term: Term{1, 1}, Content: item(1, 5), Floor: floorOf(9)}, c: Message{Term: Term{2, 3}}, value: 1, floor: 9, known: 3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n, takes := taking(t, nil)
			var out Out
			grantAll(n, takes, []Message{tt.a, tt.c}, &out)
			if !n.slot.Active() {
				t.Fatal("the slot is not active")
			}
			e, ok := n.mem.Peek(ref, cache.Owned)
			ok = ok && !e.Tombstone
			if ok != (tt.value != 0) || ok && e.Value[0] != tt.value {
				t.Errorf("the value is %v, want %d", e.Value, tt.value)
			}
			if n.mem.floor != tt.floor {
				t.Errorf("the floor is %d, want %d", n.mem.floor, tt.floor)
			}
			if n.slot.history.term != (Term{tt.known, member(1)}) {
				t.Errorf("the term is %v, want %d by B", n.slot.history.term, tt.known)
			}
			if got := sent(&out, Done); len(got) != 2 {
				t.Errorf("%d members got a Done, want 2", len(got))
			}
		})
	}
}

func TestGrantOfTheWrongTakeIsIgnored(t *testing.T) {
	n, takes := taking(t, nil)
	var out Out
	nonce := takes[0].Message.Nonce
	n.slot.Handle(member(0), &Message{Kind: Grant, Nonce: nonce + 1}, now, &out)
	n.slot.Handle(member(3), &Message{Kind: Grant, Nonce: nonce}, now, &out)
	n.slot.Handle(member(0), &Message{Kind: Grant, Nonce: nonce}, now, &out)
	n.slot.Handle(member(0), &Message{Kind: Grant, Nonce: nonce}, now, &out)
	if n.slot.Active() {
		t.Error("the slot is active without C's grant")
	}
}

// Only a Sync frees a copy, and only if the new owner has seen that copy.
func TestOwnerFreesWhatItWasGranted(t *testing.T) {
	sc := scenario{tables: []tableSpec{ownA, ownB}}
	sc.prepare()
	n := serving(t, nil)
	var out Out
	n.slot.Write(set(1, 1, never), now, &out)
	n.slot.Switch(sc.built[1], false, now, &out)
	old := n.slot.history.term
	for _, tt := range []struct {
		name string
		m    Message
		kept bool
	}{
		{"a Sync without a grant", Message{Kind: Sync, Term: Term{9, member(1)}}, true},
		{"a Sync for another copy", Message{Kind: Sync, Term: Term{9, member(1)}, Merged: []Copy{{member(0), Term{old.Count, member(2)}, 0}, {member(2), old, 0}}}, true},
		{"a Done", Message{Kind: Done, Term: Term{8, member(1)}}, true},
		{"a Sync for this copy", Message{Kind: Sync, Term: Term{9, member(1)}, Merged: []Copy{{member(0), old, 0}}}, false},
	} {
		tt.m.Digest = sc.built[1].Digest
		n.slot.Handle(member(1), &tt.m, now, &out)
		if n.slot.Holds() != tt.kept || n.mem.has[cache.Owned] != tt.kept {
			t.Fatalf("after %s the copy is kept: %v, want %v", tt.name, n.slot.Holds(), tt.kept)
		}
	}
}

// A new owner does not serve while a giver has its old copy. If the giver has another copy by then, the
// owner asks for that one.
func TestTakeWaitsUntilOldCopiesAreFreed(t *testing.T) {
	n, takes := taking(t, nil)
	var out Out
	n.slot.Handle(takes[0].To, &Message{Kind: Grant, Nonce: takes[0].Message.Nonce, Term: ourTerm}, now, &out)
	n.slot.Handle(takes[1].To, &Message{Kind: Grant, Nonce: takes[1].Message.Nonce}, now, &out)
	syncs := sent(&out, Sync)
	if n.slot.Active() || len(syncs) != 1 || syncs[0].To != takes[0].To || !slices.Equal(syncs[0].Message.Merged, []Copy{{takes[0].To, ourTerm, 0}}) {
		t.Fatalf("active: %v, syncs %+v, want only a Sync to the giver with a copy", n.slot.Active(), syncs)
	}
	n.slot.Handle(syncs[0].To, &Message{Kind: Synced, Nonce: syncs[0].Message.Nonce}, now, &out)
	if n.slot.Active() || len(sent(&out, Take)) != 2 {
		t.Errorf("active: %v, messages %+v, want two takes after the refusal", n.slot.Active(), out.Messages)
	}
}

// A Held may be late, or come from a node that has left. Only a member that still has an old copy after
// a Done makes the owner take the slot again.
func TestOnlyAnUnseenCopyMeansAnotherTake(t *testing.T) {
	sc := scenario{tables: []tableSpec{ownA, ownB}}
	sc.prepare()
	giver := serving(t, nil)
	var out Out
	giver.slot.Switch(sc.built[1], false, now, &out)
	giver.slot.Tick(now+time.Hour, &out)
	giver.slot.Handle(member(1), &Message{Kind: Done, Digest: sc.built[1].Digest, Term: Term{9, member(1)}}, now, &out)
	held := sent(&out, Held)
	if len(held) != 2 {
		t.Fatalf("messages %+v, want a Held before the Done and one after it", held)
	}
	owner := serving(t, nil)
	for _, tt := range []struct {
		name   string
		from   Member
		m      Message
		active bool
	}{
		{"before the Done", member(1), held[0].Message, true},
		{"from outside the table", member(3), held[1].Message, true},
		{"after the Done", member(1), held[1].Message, false},
	} {
		tt.m.Digest = owner.slot.table.Digest
		if owner.slot.Handle(tt.from, &tt.m, now, &out); owner.slot.Active() != tt.active {
			t.Fatalf("a Held %s: the owner serves: %v, want %v", tt.name, owner.slot.Active(), tt.active)
		}
	}
}

func TestAskers(t *testing.T) {
	sc := scenario{tables: []tableSpec{abA, ownA, ownC}}
	sc.prepare()
	for _, tt := range []struct {
		name   string
		tables []int // after the first
		asks   []uint64
		want   uint64 // nonce of the take that is granted at the end; 0: none
	}{
		{"the table is there already", []int{2}, []uint64{1}, 1},
		{"the asker is no member yet, and not in the next table", []int{0, 2}, []uint64{1}, 1},
		{"an older question comes later", []int{2}, []uint64{2, 1}, 2},
		{"the asker was a member and is none", []int{1, 0, 2}, []uint64{1}, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := newNode(member(1), sc.limits(), false)
			var out Out
			n.slot.Switch(sc.built[0], false, now, &out)
			for _, nonce := range tt.asks {
				n.slot.Handle(member(2), &Message{Kind: Take, Nonce: nonce, Digest: sc.built[2].Digest}, now, &out)
			}
			if len(out.Differ) != len(tt.asks) && len(out.Differ) != 1 {
				t.Errorf("members with other tables: %v", out.Differ)
			}
			for _, i := range tt.tables {
				n.slot.Switch(sc.built[i], false, now, &out)
			}
			got := uint64(0)
			for _, e := range sent(&out, Grant) {
				got = e.Message.Nonce
			}
			if got != tt.want {
				t.Errorf("take %d was granted, want %d", got, tt.want)
			}
		})
	}
}

func TestServingIsToldFirst(t *testing.T) {
	var told []bool
	n := serving(t, func(*Shared) {})
	n.shared.Serving = func(_ int, active bool) { told = append(told, active) }
	sc := scenario{tables: []tableSpec{ownB, {members: inA, owner: nodeA}}}
	sc.prepare()
	var out Out
	n.slot.Switch(sc.built[0], false, now, &out)
	n.slot.Switch(sc.built[1], false, now, &out)
	if !slices.Equal(told, []bool{false, true}) {
		t.Errorf("Serving was called with %v, want false and then true", told)
	}
}

func TestFetchReplacesOlderEntries(t *testing.T) {
	n, takes := taking(t, nil)
	n.slot.Staged(item(1, 1), now)
	var out Out
	for i, e := range takes {
		m := Message{Kind: Grant, Nonce: e.Message.Nonce}
		if i == 0 {
			m.Term, m.Have = Term{1, 1}, digestOf(2)
		}
		n.slot.Handle(e.To, &m, now, &out)
	}
	if len(out.Fetches) != 1 || out.Fetches[0].All {
		t.Fatalf("fetches %+v, want one of the entries that differ", out.Fetches)
	}
	f := out.Fetches[0]
	n.slot.Staged(item(3, 3), now) // this is late and must not count
	if !n.slot.Fetched(f, &Piece{Items: item(2, 2), Gone: []cache.Ref{ref}, Last: true}, now, &out) {
		t.Fatal("the piece is not wanted")
	}
	if confirmSyncs(n, &out); !n.slot.Active() {
		t.Fatal("the slot is not active")
	}
	if e, _ := n.mem.Peek(ref, cache.Owned); e.Version != 2 {
		t.Errorf("the entry has version %d, want 2", e.Version)
	}
	if n.slot.Fetched(f, &Piece{Last: true}, now, &out) {
		t.Error("a fetch that has ended is still wanted")
	}
}

// An owner's Sync may have the number of a take of this node, which has fetched entries from the
// same member. A late piece for that take is no longer needed.
func TestLateFetchIsNotForASync(t *testing.T) {
	n := newNode(member(1), new(scenario).limits(), false)
	n.slot.backup.incoming = &Message{Nonce: 2, Term: Term{1, member(2)}}
	if n.slot.Fetched(Fetch{From: member(2), Nonce: 2, All: true}, &Piece{Last: true}, now, new(Out)) {
		t.Error("it is still wanted")
	}
}
