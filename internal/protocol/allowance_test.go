//go:build long

package protocol

import (
	"testing"
	"time"
)

const (
	valueBytes = 1000
	soon       = now + nearFor/2
)

// large is a Set of that many bytes.
func large(c Call, deadline time.Duration) WriteCall {
	w := set(c, 1, deadline)
	w.Value = make([]byte, valueBytes)
	return w
}

// The bytes of all waiting calls are bounded, and are free again when the calls end.
func TestWaitingCallsAreBounded(t *testing.T) {
	const room = 10 * valueBytes
	allowance := NewAllowance(room)
	limits := func(sh *Shared) { sh.Writes, sh.MaxQueued, sh.MaxParked = allowance, 1000, 1000 }
	sc := scenario{tables: []tableSpec{ownB, ownC}}
	sc.prepare()
	for name, end := range map[string]func(n *node, out *Out){
		"in time": func(n *node, out *Out) { n.slot.Tick(now+nearFor, out) },
		"too late": func(n *node, out *Out) {
			n.slot.Tick(soon, out)
			n.slot.Tick(now+nearFor, out)
		},
		"elsewhere": func(n *node, out *Out) { n.slot.Switch(sc.built[1], false, now, out) },
	} {
		for where, n := range map[string]*node{
			"behind another write": lentToB(t, limits),
			"for the take":         func() *node { n, _ := taking(t, limits); return n }(),
		} {
			t.Run(name+" "+where, func(t *testing.T) {
				var out Out
				accepted := 100
				for i := range 100 {
					n.slot.Write(large(Call(10+i), soon), now, &out)
				}
				for _, a := range out.Answers {
					if a.Status == Overloaded {
						accepted--
					}
				}
				if used := allowance.Used(); accepted < 2 || accepted*valueBytes > room || used < int64(accepted*valueBytes) {
					t.Errorf("accepted %d of 100, used %d of %d", accepted, used, room)
				}
				end(n, &out)
				if got := len(out.Answers); got != 100 && where == "behind another write" {
					t.Errorf("%d answers", got)
				}
				if where == "for the take" {
					n.slot.Switch(sc.built[1], false, now, &out)
				}
				if used := allowance.Used(); used != 0 {
					t.Errorf("%d bytes are in use after all calls have ended", used)
				}
			})
		}
	}
}

func TestLargeCallsLeaveRoom(t *testing.T) {
	const room, large, small = 100 * largeCharge, 2 * largeCharge, 1000
	fill := func(a *Allowance, size int, isFull func(int) bool) (taken int) {
		for ; !isFull(size); taken += size {
			a.charge(size)
		}
		return taken
	}
	a := NewAllowance(room)
	if taken := fill(a, large, a.fullForLoad); taken > room/2 || taken < room/2-2*large {
		t.Errorf("the results of loaders take %d of %d", taken, room)
	}
	if fill(a, large, a.fullFor); a.Used() != room {
		t.Errorf("with large writes, %d of %d are in use", a.Used(), room)
	}
	ofLoads := fill(a, small, a.fullForLoad)
	ofWrites := fill(a, small, a.fullFor)
	if ofLoads == 0 || ofWrites < room/10 || a.Used() > room+room/4+small {
		t.Errorf("beyond %d, small results take %d, and small writes %d", room, ofLoads, ofWrites)
	}
	for range room / large {
		a.release(large)
	}
	if fill(a, small, a.fullFor); a.Used() < room || a.Used() > room+small {
		t.Errorf("without large calls, small ones take %d of %d", a.Used(), room)
	}
}

// A loader falls silent after its result was refused.
func TestRefusedResultShortensItsTurn(t *testing.T) {
	allowance := NewAllowance(100 * largeCharge)
	n := serving(t, func(sh *Shared) { sh.Writes = allowance })
	var out Out
	n.slot.Get(loadBy(1, 1), now, &out)
	n.slot.Get(loadBy(2, 2), now, &out)
	id := turn(t, &out)
	allowance.charge(60 * largeCharge)
	n.ends(id, Loaded{Value: make([]byte, largeCharge)}, &out)
	wantStatus(t, &out, map[Call]Status{100: Overloaded})
	n.slot.Tick(now+refusedTurnFor, &out)
	turn(t, &out)
}

// A write is charged a little more than its size at admission.
func TestAlmostLargeCallsAreBounded(t *testing.T) {
	const room, size = 100 * largeCharge, largeCharge - 1
	a := NewAllowance(room)
	fill := func(isFull func(int) bool) {
		for !isFull(size) && a.Used() < 10*room {
			a.charge(size + waitOverhead)
		}
	}
	if fill(a.fullForLoad); a.fullFor(valueBytes) {
		t.Errorf("results take %d of %d, and leave no room for a small write", a.Used(), room)
	}
	if fill(a.fullFor); a.Used() > room+room/2+2*size {
		t.Errorf("writes take %d of %d", a.Used(), room)
	}
}

func TestValueBeyondTheBoundLeavesRoomForSmallCalls(t *testing.T) {
	const room, size = 1 << 20, 900_000
	a := NewAllowance(room)
	for !a.fullFor(size) {
		a.charge(size)
	}
	if a.fullFor(valueBytes) {
		t.Errorf("large writes take %d of %d, and leave no room for a small one", a.Used(), room)
	}
}
