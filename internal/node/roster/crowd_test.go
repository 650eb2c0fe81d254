package roster

import (
	"testing"

	"github.com/peercache/peercache/internal/protocol"
)

func TestJoinerInACrowdDialsOnlyWhomItNeeds(t *testing.T) {
	r := New(record("z", Joining), false)
	expectDials := func(when string, want int) {
		t.Helper()
		got := 0
		for _, c := range r.Effects(false).Others {
			if c.Connect {
				got++
			}
		}
		if got != want {
			t.Errorf("%s it dials %d nodes, want %d", when, got, want)
		}
	}
	for _, name := range "abcdefghij" {
		r.Heard(0, FromGossip, record(string(name), Joining))
	}
	expectDials("at first", 1)
	r.PrepareWave(map[protocol.Member]State{'b': Active, 'c': Active})
	expectDials("for a wave of two others", 3)
	r.PrepareWave(map[protocol.Member]State{'z': Active})
	expectDials("for its own wave", 10)
}

// Two joiners send each other no heartbeats, so either may seem overdue when their wave goes.
func TestJoinerThatTurnsActiveIsNotSilent(t *testing.T) {
	r := New(record("a", Joining), false)
	r.Heard(0, FromGossip, record("b", Joining))
	r.others['b'].silent = r.table.Times.Overdue
	r.Heard(0, FromItself, record("b", Active))
	if silent := r.Silent(); len(silent) > 0 {
		t.Errorf("%v is silent", silent)
	}
}
