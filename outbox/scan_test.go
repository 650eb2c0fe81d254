package outbox

import "testing"

func TestNextScan(t *testing.T) {
	for name, c := range map[string]struct {
		from, want                                        scan
		hasManyDead, hasSnapshot, isSlow, standsBy, tries bool
	}{
		"a start":                           {from: untried, tries: true, want: byIndex},
		"a start beside a quiet backup":     {from: untried, hasSnapshot: true, tries: true, want: byIndex},
		"a start beside a busy backup":      {from: untried, hasManyDead: true, hasSnapshot: true, want: byPage},
		"a start before a vacuum":           {from: untried, hasManyDead: true, tries: true, want: byIndex},
		"lost statistics":                   {from: untried, isSlow: true, tries: true, want: tooSlow},
		"lost statistics beside a backup":   {from: tooSlow, hasSnapshot: true, want: byPage},
		"that backup goes on":               {from: byPage, hasSnapshot: true, want: byPage},
		"polls have marked the dead":        {from: byIndex, hasManyDead: true, want: byIndex},
		"a quiet backup":                    {from: byIndex, hasSnapshot: true, want: byIndex},
		"a busy backup":                     {from: byIndex, hasManyDead: true, hasSnapshot: true, want: byPage},
		"a backup has left too many behind": {from: byPage, hasManyDead: true, isSlow: true, tries: true, want: tooSlow},
		"trials have marked them":           {from: tooSlow, hasManyDead: true, tries: true, want: byIndex},
		"a standby tries once":              {from: byPage, standsBy: true, tries: true, want: byIndex},
		"a standby repeats no trial":        {from: tooSlow, standsBy: true, want: tooSlow},
	} {
		tried := false
		got := c.from.next(!c.standsBy, c.hasManyDead, func() bool { return c.hasSnapshot }, func() bool {
			tried = true
			return !c.isSlow
		})
		if got != c.want || tried != c.tries {
			t.Errorf("%s: got scan %d and trial %v, want %d and %v", name, got, tried, c.want, c.tries)
		}
	}
}
