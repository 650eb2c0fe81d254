package restart

import (
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/roster"
)

func TestSimStopAmidExtraBackups(t *testing.T) {
	tellAll(t, map[string]story{
		"at once":                       stopAmidExtras(0, false),
		"the old ones first, 1 s apart": stopAmidExtras(time.Second, false),
		"the new ones first, 1 s apart": stopAmidExtras(time.Second, true),
	})
}

// stopAmidExtras plays a stop of two old and three new nodes. Half of the entries are deleted after the new ones have joined.
func stopAmidExtras(apart time.Duration, newFirst bool) story {
	return story{5, nil, func(s *site, m ...*machine) {
		s.filled(m[:2]...)
		time.Sleep(roster.NewFor)
		s.start(m[2:]...)
		s.agreed(m...)
		s.remove(m[2], keys/2)
		if m[0].node().Stats().SlotsExtra == 0 {
			s.Errorf("there is no extra backup")
		}
		order := slices.Clone(m)
		if newFirst {
			slices.Reverse(order)
		}
		s.stopApart(apart, order...)
		s.start(m...)
		s.agreed(m...)
		s.hasAllBut(keys/2, m...)
	}}
}
