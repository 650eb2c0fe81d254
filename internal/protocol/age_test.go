//go:build long

package protocol

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

// A copy may have missed the next write of a key. Its Touch must not get the version of that write.
func TestTouchedVersionIsNoOtherWrites(t *testing.T) {
	const base, lastOfBackups = 1 << 40, 4
	for version := uint64(base); version < base+VersionStep; version++ {
		next := touched(version)
		if next <= version || next%VersionStep <= lastOfBackups || ByLoader(next) != ByLoader(version) || !SameAge(version, next) || SameAge(next, version) {
			t.Errorf("a Touch of version %d gets %d", version, next)
		}
	}
}

// A Touch waits for a near copy, and the result of a refresh waits behind it.
func TestRefreshFollowsATouch(t *testing.T) {
	for _, tt := range []struct {
		write WriteCall
		want  Status
	}{
		{WriteCall{Op: OpTouch, KeepsAge: true}, Written},
		{WriteCall{Value: values[2]}, Changed},
	} {
		n := lentToB(t, nil)
		old, _ := n.mem.Peek(ref, cache.Owned)
		var out Out
		n.slot.Get(Get{Call: 3, From: member(1), Ref: ref, Load: true, Over: old.Version, Due: true, Deadline: never}, now, &out)
		turn := out.Answers[0].Turn
		w := tt.write
		w.Call, w.Ref, w.TTL, w.Deadline = 4, ref, later, never
		n.slot.Write(w, now, &out)
		n.slot.Loaded(&Loaded{Call: 5, From: member(1), Ref: ref, Turn: turn, Value: values[3], Deadline: never}, now, &out)
		n.slot.Handle(member(1), &Message{Kind: Revoked, Ref: ref, Nonce: sent(&out, Revoke)[0].Message.Nonce}, now, &out)
		wantStatus(t, &out, map[Call]Status{3: YourTurn, 4: Written, 5: tt.want})
	}
}

func TestBoundedWriteCountsFromItsArrival(t *testing.T) {
	n := lentToB(t, nil)
	var out Out
	n.slot.Write(WriteCall{Call: 3, Ref: ref, Value: values[2], TTL: time.Second, Bounded: true, Deadline: never}, now, &out)
	n.slot.Handle(member(1), &Message{Kind: Revoked, Ref: ref, Nonce: sent(&out, Revoke)[0].Message.Nonce}, now+time.Millisecond, &out)
	if e, _ := n.mem.Peek(ref, cache.Owned); e.Expires != now+time.Second {
		t.Errorf("the value ends at %v, want %v", e.Expires, now+time.Second)
	}
}
