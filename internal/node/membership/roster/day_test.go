//go:build long

package roster

import (
	"testing"
	"time"
)

// The day counts from the last quorum, however long the process has run before.
func TestOnlyADayWithoutQuorumCostsTheCopies(t *testing.T) {
	for _, c := range []struct {
		lastQuorum, away time.Duration
		drops            bool
	}{
		{t0, MissingFor - time.Second, false},
		{t0, MissingFor, true},
		{3 * MissingFor, 4 * time.Second, false},
		{3 * MissingFor, MissingFor, true},
	} {
		r := newRoster()
		r.returnToB()
		p := &r.Pause
		p.since, p.sureAt, p.now = c.lastQuorum, c.lastQuorum, c.lastQuorum+c.away
		for id := range r.Members.others {
			p.Reported(id, nil)
		}
		p.voided = true // the step before the verdict
		d := p.decide(false)
		if drops := d.verdict == dropCopies; drops != c.drops {
			t.Errorf("%v after a quorum at %v, the verdict is %q by the rule %q", c.away, c.lastQuorum, d.verdict, d.name)
		}
		if forgetsFloors := p.noteTable(nil).KeptFor == MissingFor; forgetsFloors != c.drops {
			t.Errorf("%v after a quorum at %v, the slots forget old floors: %v", c.away, c.lastQuorum, forgetsFloors)
		}
	}
}
