package dashboard

import (
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cache"
)

func TestZoneVerdict(t *testing.T) {
	for _, c := range []struct {
		nodes   string // their zones; "-" is none, and "!" marks a node that has failed
		safety  string
		exposed int
		fence   int
		want    string
	}{
		{"- - -", "good", 0, 0, " "},
		{"a a b b c", "good", 0, 0, "good Any one of the 3 zones may fail now"},
		{"a a b b", "good", 0, 3, "warn Zone a may not fail"},
		{"a b c", "good", 0, 2, "good Any one of the 3 zones may fail now"},
		{"a b -", "good", 0, 0, "warn No zone may fail now"},
		{"a a !b", "good", 0, 0, "warn No zone may fail now"},
		{"a b !-", "good", 0, 0, "good Any one of the 2 zones may fail now"},
		{"a a b", "good", 7, 0, "busy No zone may fail now"},
		{"a a b", "bad", 0, 0, "bad No zone may fail now"},
	} {
		s := &state{Slots: cache.Slots, Safety: verdict{Level: c.safety}}
		for i, zone := range strings.Fields(c.nodes) {
			n := nodeState{Name: fmt.Sprint("n", i), State: "alive", Zone: strings.Trim(zone, "!-")}
			if zone[0] == '!' {
				n.State = "failed"
			}
			s.Nodes = append(s.Nodes, n)
		}
		m := &member{}
		m.Slots.InOneZone, m.Fence = c.exposed, c.fence
		if v := s.zones([]*member{m}); v.Level+" "+v.Title != c.want {
			t.Errorf("%+v: %+v", c, v)
		}
	}
}
