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
		for i := range keys / 2 {
			s.must(m[2].cache().Delete(ctx, key(i)))
		}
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
		s.has(keys/2, m...)
		for i := range keys / 2 {
			if s.get(m[0], key(i)) != "" {
				s.Errorf("%s is back", key(i))
			}
		}
	}}
}
