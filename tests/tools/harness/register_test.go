//go:build long

package harness

import (
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// A loaded value counts as stored only if a read found it in the cache. That a DeleteIf of unknown
// outcome depends on it says nothing.
func TestRegisterAndFailedDeletes(t *testing.T) {
	read := func(value string, at time.Duration) CallRecord { return CallRecord{Value: value, Call: at, Ret: at} }
	write := func(kind CallKind, value string, after CallRecord, pending bool) CallRecord {
		return CallRecord{Kind: kind, Value: value, After: &after, Call: after.Ret, Ret: after.Ret + 1, Pending: pending}
	}
	records := []CallRecord{
		{Kind: CallSet, Value: "1", Call: 1, Ret: 2},
		write(CallSet, "2", read("", 3), true), // by a loader, and not stored
		write(CallDelete, "", read("2", 4), true),
		read("1", 5),
		write(CallSet, "3", read("1", 5), false),
		write(CallSet, "4", read("", 8), true), // by a loader
		read("4", 10),
	}
	if !porcupine.CheckOperations(register, operationsIn(records, Span{0, 100})) {
		t.Error("the register refuses a history without a stale read")
	}
	records = append(records, read("1", 12))
	if porcupine.CheckOperations(register, operationsIn(records, Span{0, 100})) {
		t.Error("the register accepts a stale read")
	}
}

// A SetIf of unknown outcome has taken effect if a read found its value, and so has the write that it depends on.
// That read may have begun before both of them.
func TestRegisterAndSlowReadOfPendingSetIf(t *testing.T) {
	for name, setIfAt := range map[string]time.Duration{"later": 6, "in the same instant": 4} {
		readOfSetIf := CallRecord{Value: "2", Call: 4, Ret: setIfAt}
		log := NewCallLog()
		log.Add("c/k", CallRecord{Kind: CallSet, Value: "1", Call: 1, Ret: 2})
		log.Add("c/k", CallRecord{Client: 1, Value: "3", Call: 3, Ret: 10})
		log.Add("c/k", CallRecord{Client: 2, Kind: CallSet, Value: "3", After: &readOfSetIf, Call: setIfAt, Ret: 7, Pending: true})
		log.Add("c/k", CallRecord{Client: 3, Kind: CallSet, Value: "2", After: &CallRecord{Value: "1", Call: 3, Ret: 3}, Call: 4, Ret: 8, Pending: true})
		if stale := log.Stale(t, Always); len(stale) != 0 {
			t.Errorf("%s: the register refuses a history without a stale read", name)
		}
		log.Add("c/k", CallRecord{Client: 1, Value: "2", Call: 11, Ret: 12})
		if stale := log.Stale(t, Always); len(stale) != 1 {
			t.Errorf("%s: the register accepts a stale read", name)
		}
	}
}

// While a write is in flight, a read may find the old or the new state. But once one has found the new, none finds the old.
func TestReadThatGoesBackIsFound(t *testing.T) {
	for _, c := range []struct {
		name           string
		write          CallRecord
		reads          []string
		stale, revived int
	}{
		{"forward", CallRecord{Kind: CallSet, Value: "2"}, []string{"1", "2", "2"}, 0, 0},
		{"back", CallRecord{Kind: CallSet, Value: "2"}, []string{"1", "2", "1"}, 1, 0},
		{"back behind a failed write", CallRecord{Kind: CallSet, Value: "2", Pending: true}, []string{"2", "1"}, 1, 0},
		{"forward to a miss", CallRecord{Kind: CallDelete}, []string{"1", "", ""}, 0, 0},
		{"back behind a miss", CallRecord{Kind: CallDelete}, []string{"1", "", "1"}, 0, 1},
		{"a clear on its way", CallRecord{Kind: CallClear}, []string{"1", "", "1"}, 0, 0},
	} {
		log := NewCallLog()
		log.Add("c/k", CallRecord{Kind: CallSet, Value: "1", Call: 1, Ret: 2})
		c.write.Call, c.write.Ret = 3, 100
		log.Add("c/k", c.write)
		for i, value := range c.reads {
			at := time.Duration(10 * (i + 1))
			log.Add("c/k", CallRecord{Client: i + 1, Value: value, Call: at, Ret: at + 1})
		}
		if stale, revived := log.Stale(t, Always), log.Revivals(Always); len(stale) != c.stale || len(revived) != c.revived {
			t.Errorf("%s: stale %v, revived %v", c.name, stale, revived)
		}
	}
}
