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
