//go:build long

package protocol

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

// withBackup returns A, which serves the slot. B is its backup.
func withBackup(t *testing.T, backups uint8, limits func(*Shared)) *node {
	t.Helper()
	sc := scenario{tables: []tableSpec{{members: inABC, owner: nodeA, backups: backups}}}
	sc.prepare()
	sh := sc.limits()
	sh.Resend = time.Hour
	if limits != nil {
		limits(&sh)
	}
	n := newNode(member(0), sh, false)
	var out Out
	n.slot.Switch(sc.built[0], false, now, &out)
	for _, e := range sent(&out, Take) {
		n.slot.Handle(e.To, &Message{Kind: Grant, Nonce: e.Message.Nonce}, now, &out)
	}
	if n.slot.Active() {
		t.Fatal("the slot is active before its backups have it")
	}
	for _, e := range sent(&out, Sync) {
		n.slot.Handle(e.To, &Message{Kind: Synced, Nonce: e.Message.Nonce, Term: e.Message.Term}, now, &out)
	}
	if !n.slot.Active() {
		t.Fatal("the slot is not active, and its backups have it")
	}
	n.slot.lender.oldLeasesEnd = 0
	return n
}

// acknowledge confirms the writes in out, and resets out.
func acknowledge(n *node, out *Out) {
	list := sent(out, Replicate)
	out.Reset()
	for _, e := range list {
		m := e.Message
		n.slot.Handle(e.To, &Message{Kind: Replicated, Nonce: m.Nonce, Ref: m.Ref, Term: m.Term}, now, out)
	}
}

func TestSetWithBackups(t *testing.T) {
	for _, tt := range []struct {
		backups uint8
		want    int
	}{{inB, 1}, {inBC, 2}} {
		n := withBackup(t, tt.backups, nil)
		var out Out
		n.slot.Write(set(1, 1, never), now, &out)
		if len(out.Messages) != tt.want || len(sent(&out, Replicate)) != tt.want {
			t.Fatalf("%d messages, want %d, one to each backup", len(out.Messages), tt.want)
		}
		if n.mem.has[cache.Owned] || len(out.Answers) > 0 {
			t.Error("the value is visible before the backups have it")
		}
		acknowledge(n, &out)
		if len(out.Messages) != 0 {
			t.Errorf("%d more messages", len(out.Messages))
		}
		wantStatus(t, &out, map[Call]Status{1: Written})
		if !n.mem.has[cache.Owned] {
			t.Error("the value is not there")
		}
	}
}

// A Set whose backup does not answer gets its answer at the deadline, and goes on.
func TestSlowBackup(t *testing.T) {
	n := withBackup(t, inB, func(sh *Shared) { sh.Resend = 10 })
	var out Out
	n.slot.Write(set(1, 1, now+5), now, &out)
	first := sent(&out, Replicate)[0].Message
	out.Reset()
	n.slot.Write(set(2, 2, now+5), now, &out)
	n.slot.Write(del(3, now+50), now, &out)
	n.slot.Tick(now+5, &out)
	wantStatus(t, &out, map[Call]Status{1: Unavailable, 2: NotExecuted})
	n.slot.Tick(now+10, &out)
	again := sent(&out, Replicate)
	if len(again) != 1 || again[0].Message.Nonce != first.Nonce {
		t.Fatalf("%v was sent again, want the write", again)
	}
	out.Reset()
	n.slot.Handle(member(1), &Message{Kind: Replicated, Nonce: first.Nonce, Ref: ref, Term: first.Term}, now+10, &out)
	if e, _ := n.mem.Peek(ref, cache.Owned); e.Value == nil || e.Value[0] != 1 {
		t.Error("the Set is not done after the backup has answered")
	}
	n.slot.Tick(now+50, &out)
	if len(out.Answers) != 1 || out.Answers[0].Call != 3 || out.Answers[0].Status != Partial {
		t.Errorf("answers %+v, want Partial for the delete", out.Answers)
	}
}

func TestBackupRefuses(t *testing.T) {
	term := Term{3, member(0)}
	for _, tt := range []struct {
		name     string
		from     uint8
		term     Term
		accepted bool
	}{
		{"of the owner", 0, term, true},
		{"of another term", 0, Term{2, member(0)}, false},
		{"of who is not the owner", 2, term, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := backupB(t)
			var out Out
			n.slot.Handle(member(0), &Message{Kind: Sync, Nonce: 7, Digest: n.slot.table.Digest, Term: term}, now, &out)
			if got := sent(&out, Synced); len(got) != 1 || got[0].Message.Term != term {
				t.Fatalf("answers to the sync %+v", got)
			}
			out.Reset()
			n.slot.Handle(member(tt.from), &Message{Kind: Replicate, Nonce: 8, Known: 8, Ref: ref, Term: tt.term, Version: 1, Content: item(1, 1)}, now, &out)
			got := sent(&out, Replicated)
			if len(got) != 1 || got[0].Message.Term.held() != tt.accepted || n.mem.has[cache.Owned] != tt.accepted {
				t.Errorf("answered %+v, stored %t, want accepted %t", got, n.mem.has[cache.Owned], tt.accepted)
			}
		})
	}
}

// backupB returns B, the backup of A's slot.
func backupB(t *testing.T) *node {
	t.Helper()
	sc := scenario{tables: []tableSpec{ownAB}}
	sc.prepare()
	n := newNode(member(1), sc.limits(), false)
	n.slot.Switch(sc.built[0], false, now, &Out{})
	return n
}

func TestSyncReplacesTheCopy(t *testing.T) {
	n := backupB(t)
	digest := n.slot.table.Digest
	var out Out
	n.slot.Handle(member(0), &Message{Kind: Sync, Nonce: 7, Digest: digest, Term: Term{3, member(0)}, Have: digestOf(2)}, now, &out)
	n.slot.Fetched(out.Fetches[0], &Piece{Items: item(2, 2), Last: true}, now, &out)
	out.Reset()
	n.slot.Handle(member(0), &Message{Kind: Sync, Nonce: 8, Digest: digest, Term: Term{4, member(0)}, Have: digestOf(2), Floor: floorOf(9)}, now, &out)
	if len(out.Fetches) != 0 || n.slot.Term() != (Term{4, member(0)}) || !n.mem.has[cache.Owned] || n.mem.floor != 9 {
		t.Errorf("the same content is not kept: term %v, floor %d, fetches %v", n.slot.Term(), n.mem.floor, out.Fetches)
	}
	out.Reset()
	n.slot.Handle(member(0), &Message{Kind: Sync, Nonce: 7, Digest: digest, Term: Term{3, member(0)}, Have: digestOf(1)}, now, &out)
	if n.slot.Term().Count != 4 || out.Messages[0].Message.Term.held() {
		t.Errorf("a late Sync was accepted: term %v, answers %v", n.slot.Term(), out.Messages)
	}
	n.slot.Handle(member(0), &Message{Kind: Sync, Nonce: 9, Digest: digest, Term: Term{5, member(0)}, Have: digestOf(3)}, now, &out)
	if len(out.Fetches) != 1 || out.Fetches[0].All || n.slot.Term().Count != 4 {
		t.Fatalf("fetches %+v, term %v", out.Fetches, n.slot.Term())
	}
	f := out.Fetches[0]
	if !n.slot.Fetched(f, &Piece{Items: item(3, 3), Last: true}, now, &out) || n.slot.Term().Count != 5 {
		t.Error("the fetched entries are not there")
	}
	if e, _ := n.mem.Peek(ref, cache.Owned); e.Version != 3 {
		t.Errorf("the entry has version %d, want 3", e.Version)
	}
	out.Reset()
	n.slot.Handle(member(0), &Message{Kind: Sync, Nonce: 10, Digest: digest, Term: Term{6, member(0)}}, now, &out)
	if n.mem.has[cache.Owned] || n.slot.Term().Count != 6 {
		t.Error("an entry is left after an empty Sync")
	}
}

// A write that a backup refused because the slot is lost gets its answer when the next
// owner serves.
func TestRefusedWriteIsDeferred(t *testing.T) {
	sc := scenario{tables: []tableSpec{ownAB, ownCB}}
	sc.prepare()
	n := withBackup(t, inB, nil)
	var out Out
	n.slot.Write(set(1, 1, never), now, &out)
	m := sent(&out, Replicate)[0].Message
	out.Reset()
	n.slot.Switch(sc.built[1], false, now, &out)
	n.slot.Handle(member(2), &Message{Kind: Take, Nonce: 1, Digest: sc.built[1].Digest}, now, &out)
	if len(sent(&out, Grant)) != 0 {
		t.Fatal("the slot was granted while a write waited for its backup")
	}
	n.slot.Handle(member(1), &Message{Kind: Replicated, Nonce: m.Nonce, Ref: ref}, now, &out)
	if g := sent(&out, Grant); len(g) != 1 || g[0].Message.Have != digestOf(m.Version) {
		t.Fatalf("grants %+v, want one with the write", g)
	}
	done := &Message{Kind: Done, Digest: sc.built[1].Digest, Term: Term{9, member(2)}}
	late := &Message{Kind: Done, Digest: done.Digest, Term: Term{8, member(2)}}
	n.slot.Handle(member(2), late, now, &out)
	n.slot.Handle(member(2), &Message{Kind: Sync, Digest: done.Digest, Term: done.Term, Merged: []Copy{{member(0), n.slot.history.term, 0}}}, now, &out)
	n.slot.Handle(member(2), late, now, &out)
	wantStatus(t, &out, nil) // B may still have a copy without the write
	if n.slot.Holds() || !n.slot.Lost() {
		t.Errorf("holds a copy: %v, still hands over: %v", n.slot.Holds(), n.slot.Lost())
	}
	n.slot.Handle(member(2), done, now, &out)
	wantStatus(t, &out, map[Call]Status{1: Written})
	if n.slot.Holds() || n.slot.Busy() {
		t.Error("a deferred write is left")
	}
}

// A backup that is gone does not block a grant.
func TestDeadBackupIsForgotten(t *testing.T) {
	sc := scenario{tables: []tableSpec{ownAB, {members: inAC, owner: nodeC, backups: inA}}}
	sc.prepare()
	n := withBackup(t, inB, nil)
	var out Out
	n.slot.Write(set(1, 1, never), now, &out)
	n.slot.Switch(sc.built[1], false, now, &out)
	n.slot.Handle(member(2), &Message{Kind: Take, Nonce: 1, Digest: sc.built[1].Digest}, now, &out)
	if len(sent(&out, Grant)) != 1 {
		t.Error("the slot is not granted")
	}
	wantStatus(t, &out, nil) // B may come back with an older value in the same term
	next := Message{Kind: Sync, Digest: sc.built[1].Digest, Term: Term{9, member(2)}, Have: n.slot.donor.copy().Have, Merged: []Copy{{member(0), n.slot.history.term, 0}}}
	n.slot.Handle(member(2), &next, now, &out)
	n.slot.Handle(member(2), &Message{Kind: Done, Digest: next.Digest, Term: next.Term}, now, &out)
	wantStatus(t, &out, map[Call]Status{1: Written})
}

func TestWindow(t *testing.T) {
	var w window
	for _, tt := range []struct {
		number, low uint64
		fresh       bool
	}{{5, 3, true}, {5, 3, false}, {3, 3, true}, {4, 3, true}, {7, 6, true}, {5, 3, false}, {2, 3, false}, {6, 6, true}, {9, 9, true}} {
		if got := w.accept(tt.number, tt.low); got != tt.fresh {
			t.Errorf("write %d, when all below %d are done: new is %t, want %t", tt.number, tt.low, got, tt.fresh)
		}
	}
	if len(w.seen) != 1 {
		t.Errorf("the window has %v, want the last write", w.seen)
	}
}

func TestValueIsNotRepeatedWhileItIsOnItsWay(t *testing.T) {
	readUpTo := time.Duration(now)
	n := withBackup(t, inB, func(sh *Shared) {
		sh.Resend = 10
		sh.OnItsWay = func(_ Member, sent time.Duration) bool { return sent >= readUpTo }
	})
	var out Out
	wantCopies := func(want int, when string) {
		t.Helper()
		if got := len(sent(&out, Replicate)); got != want {
			t.Fatalf("%s, the value was sent %d times, want %d", when, got, want)
		}
	}
	n.slot.Write(set(1, 1, never), now, &out)
	n.slot.writer.forgetBackups(now+1, &out)
	wantCopies(1, "after a new table")
	n.slot.Tick(now+100, &out)
	wantCopies(1, "after a long wait")
	readUpTo = now + 100
	n.slot.Tick(now+101, &out)
	wantCopies(2, "when the backup has read past it")
	n.slot.Tick(now+1000, &out)
	wantCopies(2, "while the second copy is on its way")
}
