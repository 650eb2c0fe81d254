//go:build long

package protocol

import (
	"math"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

// Adds that wait for a write become one, and each caller gets the number after its own.
func TestAddsJoin(t *testing.T) {
	n := lentToB(t, nil)
	var out Out
	n.slot.Write(WriteCall{Call: 3, Ref: ref, Value: []byte("5"), TTL: later, Deadline: never}, now, &out)
	for call := Call(4); call <= 6; call++ {
		n.slot.Write(WriteCall{Call: call, Op: OpAdd, Ref: ref, Delta: int64(call), TTL: 2 * later, Deadline: never}, now, &out)
	}
	n.slot.Write(WriteCall{Call: 7, Op: OpAdd, Ref: ref, Delta: math.MaxInt64, Deadline: never}, now, &out)
	revokes := sent(&out, Revoke)
	n.slot.Handle(member(1), &Message{Kind: Revoked, Ref: ref, Nonce: revokes[0].Message.Nonce}, now, &out)
	want := map[Call]string{3: "", 4: "9", 5: "14", 6: "20", 7: ""}
	for _, a := range out.Answers {
		if string(a.Value) != want[a.Call] {
			t.Errorf("call %d got %q, want %q", a.Call, a.Value, want[a.Call])
		}
	}
	wantStatus(t, &out, map[Call]Status{3: Written, 4: Written, 5: Written, 6: Written, 7: OutOfRange})
	e, _ := n.mem.Peek(ref, cache.Owned)
	if string(e.Value) != "20" || e.Expires != now+later {
		t.Errorf("the entry is %+v, want 20 with the end of the first write", e)
	}
	// The Set took one version and the Adds another.
	if e.Version != 3 {
		t.Errorf("version %d, want 3", e.Version)
	}
	n.slot.Write(WriteCall{Call: 8, Op: OpTouch, Ref: ref, TTL: 4 * later, Deadline: never}, now, &out)
	n.slot.Write(del(9, never), now, &out)
	n.slot.Write(WriteCall{Call: 10, Op: OpTouch, Ref: ref, TTL: later, Deadline: never}, now, &out)
	wantStatus(t, &out, map[Call]Status{8: Written, 9: Written, 10: Missing})
}

// interrupted is a clock. Something happens whenever a write asks it for a version.
type interrupted struct {
	*logical
	by func()
}

func (c interrupted) Next(floor uint64) (uint64, bool) {
	c.by()
	return c.logical.Next(floor)
}

// An Add does not go on from a number that is removed while it takes its version.
func TestAddToRemovedNumber(t *testing.T) {
	const tag = 7
	for name, remove := range map[string]func(*node, *cache.Store){
		"clear": func(n *node, s *cache.Store) {
			s.RaiseGeneration(ref.Cache, n.gen.Raise(Scope{Cache: ref.Cache}, Generation{}).Count)
		},
		"invalidated tag": func(n *node, s *cache.Store) {
			n.clock.last++
			s.InvalidateTagIn(cache.AnyCache, tag, n.clock.last)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := cache.New(cache.Config{Budget: 8 << 20, Clock: func() time.Duration { return now }})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			n := serving(t, nil)
			n.shared.Memory = s
			var out Out
			add := WriteCall{Call: 1, Op: OpAdd, Ref: ref, Delta: 5, Tags: []uint64{tag}, Deadline: never}
			n.slot.Write(add, now, &out)
			n.shared.Clock = interrupted{&n.clock, func() { remove(n, s) }}
			n.slot.Write(add, now, &out)
			if len(out.Answers) != 2 || string(out.Answers[1].Value) != "5" {
				t.Errorf("the answers are %+v, want 5 both times", out.Answers)
			}
		})
	}
}
