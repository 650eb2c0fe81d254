//go:build long

package protocol

import (
	"testing"

	"github.com/peercache/peercache/cache"
)

// evictedBeforeGrant is how A hands a write to C, but evicts it before.
func evictedBeforeGrant() []string {
	return []string{
		"A: starts set 2",
		"B: switches to table 1 (ABC, owner C, backups A)",
		"C: switches to table 1 (ABC, owner C, backups A)",
		"B <- replicate 6 from A with 2 v2",
		"A <- replicated 6 from B",
		"B <- take 1 from C",
		"C <- grant 1 from B",
		"A: switches to table 1 (ABC, owner C, backups A)",
		"B <- replicate 6 from A with 2 v2",
		"A <- replicated 6 from B",
		"A: evicts what it has",
		"A <- take 1 from C",
		"C <- grant 1 from A",
		"B <- fetch for C",
		"C <- fetched from B 1 v1",
		"A <- sync 2 from C with 1 v1",
		"C <- synced 2 from A",
		"B <- sync 2 from C",
		"C <- synced 2 from B",
	}
}

// If a backup refuses a write because the slot is lost, only the old owner has it. If the
// write is evicted there before the grant, the new owner serves the older value. So the
// write must not be confirmed.
func TestDeferredWriteIsEvicted(t *testing.T) {
	wantWell(t, "eviction, A->C->B, backup", append(evictedBeforeGrant(), "A <- done 0 from C")...)
}

// Nor must it be confirmed because a clear removed it here, if the new owner has not heard
// of the clear.
func TestDeferredWriteIsEvictedAndCleared(t *testing.T) {
	wantWell(t, "eviction, A->C, set+clear, backup",
		append(evictedBeforeGrant(), "A: starts clear 3", "A <- done 0 from C")...)
}

// Nor must it be confirmed because the new owner's next write has arrived here, which is
// not visible yet.
func TestDeferredWriteIsEvictedAndOverwritten(t *testing.T) {
	wantWell(t, "eviction, A->C, sets, two backups",
		"A: starts set 2",
		"B: switches to table 1 (ABC, owner C, backups AB)",
		"C: switches to table 1 (ABC, owner C, backups AB)",
		"B <- replicate 6 from A with 2 v2",
		"A <- replicated 6 from B",
		"B <- take 1 from C",
		"C <- grant 1 from B",
		"A: switches to table 1 (ABC, owner C, backups AB)",
		"B <- replicate 6 from A with 2 v2",
		"A <- replicated 6 from B",
		"A: evicts what it has",
		"A <- take 1 from C",
		"C <- grant 1 from A",
		"B <- fetch for C",
		"C <- fetched from B 1 v1",
		"A <- sync 2 from C with 1 v1",
		"C <- synced 2 from A",
		"B <- sync 2 from C with 1 v1",
		"C <- synced 2 from B",
		"C: starts set 3",
		"C: what it lent to B ends",
		"C: what it lent to A ends",
		"A <- replicate 4 from C with 3 v3",
		"A <- done 0 from C",
	)
}

// If the new owner evicts an entry while it merges copies, the older value does not come
// back.
func TestDeferredWriteIsEvictedWhileMerging(t *testing.T) {
	wantWell(t, "eviction, A->C->B, backup",
		"A: switches to table 1 (ABC, owner C, backups A)",
		"B: switches to table 1 (ABC, owner C, backups A)",
		"C: switches to table 1 (ABC, owner C, backups A)",
		"B <- take 1 from C",
		"A <- take 1 from C",
		"C <- grant 1 from A",
		"C <- grant 1 from B",
		"A <- fetch for C",
		"C <- fetched from A 1 v1",
		"A <- sync 2 from C",
		"C <- synced 2 from A",
		"B <- sync 2 from C",
		"C <- synced 2 from B",
		"B: switches to table 2 (ABC, owner B, backups C)",
		"C: the last owner's leases end",
		"A: starts set 2",
		"A: switches to table 2 (ABC, owner B, backups C)",
		"A <- replicate 4 from C with 2 v2",
		"C <- replicated 4 from A",
		"C <- take 1 from B",
		"C: switches to table 2 (ABC, owner B, backups C)",
		"A <- replicate 4 from C with 2 v2",
		"C <- replicated 4 from A",
		"B <- grant 1 from C",
		"A <- take 1 from B",
		"B <- grant 1 from A",
		"C <- fetch for B",
		"B <- fetched from C 2 v2",
		"B: evicts what it has",
		"A <- fetch for B",
		"B <- fetched from A 1 v1",
		"C <- sync 2 from B with tombstone v2",
		"B <- synced 2 from C",
		"A <- sync 2 from B",
		"B <- synced 2 from A",
		"C <- done 0 from B",
	)
}

// A later clear removes such a write and the older value. So the write can be confirmed.
func TestDeferredWriteIsCleared(t *testing.T) {
	for _, clears := range []int{0, 1} {
		n := backupB(t)
		n.slot.history.term = ourTerm
		n.slot.writer.deferredWrites = []deferredWrite{{write{call: set(writeCall(1), 1, noEnd), entry: cache.Entry{Version: 5}}, true}}
		want := Unavailable
		for range clears {
			n.shared.Generations.Raise(Scope{Cache: ref.Cache}, Generation{})
			want = Written
		}
		var out Out
		n.slot.writer.noteGranted()
		n.slot.writer.answerDeferred(&out)
		if len(out.Answers) != 1 || out.Answers[0].Status != want {
			t.Errorf("after %d clears: %+v, want %v", clears, out.Answers, want)
		}
	}
}

// While copies of two lineages are merged, the tombstone of one may be evicted before the
// entries of the other arrive. The deleted entry does not come back.
func TestTombstoneIsEvictedWhileMerging(t *testing.T) {
	wantWell(t, "split A from B and C, del, evict, backup",
		"the two sides are cut apart",
		"B: switches to table 2 (BC, owner B, backups C)",
		"C: switches to table 2 (BC, owner B, backups C)",
		"the cut is over",
		"C <- take 1 from B",
		"B <- grant 1 from C",
		"B: switches to table 3 (ABC, owner C, backups B)",
		"C <- sync 2 from B with 1 v1",
		"C: switches to table 3 (ABC, owner C, backups B)",
		"A: switches to table 1 (A, owner A)",
		"A: starts delete 2",
		"C: evicts what it has",
		"B <- take 1 from C",
		"A: switches to table 3 (ABC, owner C, backups B)",
		"C <- grant 1 from B",
		"A <- take 1 from C",
		"C <- grant 1 from A",
		"A <- fetch for C",
		"C <- fetched from A tombstone v5",
		"C: evicts what it has",
		"B <- fetch for C",
		"C <- fetched from B 1 v1",
		"B <- sync 2 from C",
		"C <- synced 2 from B",
	)
}

// A giver may evict a tombstone between its grant and the fetch. The deleted entry does not
// come back from another lineage.
func TestTombstoneIsEvictedBeforeTheFetch(t *testing.T) {
	wantWell(t, "split A from B and C, del, evict, backup",
		"A: starts delete 2",
		"the two sides are cut apart",
		"A: switches to table 1 (A, owner A)",
		"B: switches to table 2 (BC, owner B, backups C)",
		"C: switches to table 2 (BC, owner B, backups C)",
		"the cut is over",
		"A: switches to table 3 (ABC, owner C, backups B)",
		"C <- take 1 from B",
		"B <- grant 1 from C",
		"B: switches to table 3 (ABC, owner C, backups B)",
		"C <- sync 2 from B with 1 v1",
		"C: switches to table 3 (ABC, owner C, backups B)",
		"B <- take 1 from C",
		"C <- grant 1 from B",
		"A <- take 1 from C",
		"A: evicts what it has",
		"C <- grant 1 from A",
		"A <- fetch for C",
		"C <- fetched from A nothing",
		"B <- sync 2 from C with tombstone v1",
		"C <- synced 2 from B",
		"A <- sync 2 from C",
		"C <- synced 2 from A",
	)
}

// If a clear reaches a giver between its grant and the fetch, the taker hears of the clear
// before it gets the entries.
func TestClearedBeforeTheFetch(t *testing.T) {
	wantWell(t, "A suspected and alive, set+clear, backup, forgotten",
		"C: switches to table 1 (BC, owner C, backups B)",
		"B <- take 1 from C",
		"B: switches to table 1 (BC, owner C, backups B)",
		"B: starts set 2",
		"C <- grant 1 from B",
		"B <- fetch for C",
		"C <- fetched from B 1 v1",
		"B <- sync 2 from C",
		"C <- synced 2 from B",
		"C: what it lent to B ends",
		"B: switches to table 2 (ABC, owner B, backups C)",
		"B <- replicate 4 from C with 2 v3",
		"C <- take 1 from B",
		"A: switches to table 2 (ABC, owner B, backups C)",
		"A <- take 1 from B",
		"A: starts clear 3",
		"C: switches to table 2 (ABC, owner B, backups C)",
		"C <- replicated 4 from B",
		"B <- grant 1 from C",
		"C <- clear 1 from A generation 1/1",
		"B <- grant 1 from A",
		"C <- fetch for B",
		"B <- fetched from C tombstone v3",
		"C <- sync 2 from B with tombstone v3",
		"B <- synced 2 from C",
		"A <- sync 2 from B",
		"B <- synced 2 from A",
	)
}

// If a clear removes an entry between the grant and the merge, no older entry replaces it:
// the floor is above both.
func TestClearedBeforeTheMerge(t *testing.T) {
	for _, byClear := range []bool{true, false} {
		n, takes := taking(t, nil)
		var out Out
		first, last := Message{Term: Term{1, 1}, Content: item(1, 20), Version: 20}, Message{}
		if byClear {
			n.clears.Handle(member(2), &Message{Kind: Clear, Nonce: 1, Scope: Scope{Cache: ref.Cache}, Generation: Generation{1, 3}}, now, &out)
		} else {
			last.Generations = []ScopeGeneration{{Scope: Scope{Cache: ref.Cache}, Generation: Generation{1, 3}}}
		}
		grantAll(n, takes, []Message{first, last}, &out)
		if !n.slot.Active() {
			t.Fatal("the slot is not served")
		}
		if n.mem.live(cache.Owned) || n.mem.floor < 20 {
			t.Errorf("cleared by a message: %v; the entry is %+v, the floor %d", byClear, n.mem.entries[cache.Owned], n.mem.floor)
		}
	}
}

// wantWell follows a trace that once led to an error.
func wantWell(t *testing.T, scenario string, trace ...string) {
	t.Helper()
	steps, why := replay(scenarioNamed(t, scenario), trace)
	if steps != len(trace) {
		t.Fatalf("step %d is not possible: %s (%s)", steps+1, trace[steps], why)
	}
	if why != "" {
		t.Error(why)
	}
}
