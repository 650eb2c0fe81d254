package dashboard

import (
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// When a node that hung is back, every node says first that all serve, and blames no other node.
func TestNodeThatHungIsBack(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		var all []*dashboard
		for _, n := range nodes {
			all = append(all, New(n.Node, Options{}).(*dashboard))
		}
		time.Sleep(5 * time.Second)
		hung, c := nodes[1], open(s.T, nodes[0].Node, "c", cluster.Options[string]{})
		key := s.OwnedBy(hung, "c", 1)[0]
		hung.Freeze()
		_ = c.Set(s.T.Context(), key, "v") // fails
		time.Sleep(20 * time.Second)
		hung.Thaw()
		time.Sleep(8 * time.Second)
		for _, d := range all {
			got := d.state(0)
			text := got.String()
			if got.Headline.Level != "good" || got.Headline.Title != "3 nodes serve now" || len(got.Troubles) != 2 ||
				!strings.Contains(text, "Earlier: "+hung.Name()+" hung and came back") || !strings.Contains(text, "Earlier: 1 call failed") {
				s.T.Errorf("it says:\n%s", text)
			}
		}
	})
}

func TestWhatBecameOfADroppedMember(t *testing.T) {
	now := time.Now()
	ago := func(d time.Duration) int64 { return now.Add(-d).UnixMilli() }
	dropped := func(name string, members int) []event {
		return []event{{At: ago(time.Minute), Name: name, Members: members}}
	}
	for want, h := range map[string]*health{
		" !   n3 failed. Not back yet":                {Failures: dropped("n3", 3)},
		" !   Earlier: n3 failed. That was":           {Failures: dropped("n3", 2)},
		" !   Earlier: n2 failed and came back":       {Failures: dropped("n2", 2), Started: ago(time.Second)},
		" !   Earlier: n2 lost contact and came back": {Failures: dropped("n2", 2), Started: ago(time.Hour)},
	} {
		s := headlineOf(now, h)
		if got := s.String(); !strings.Contains(got, want) || (s.Headline.Level == "good") != strings.Contains(want, "Earlier") {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

// A warning of the present comes before a loss of the past, and a loss keeps the headline from being green.
func TestPresentComesFirst(t *testing.T) {
	now := time.Now()
	h := &health{SlotsLost: 7, LostAt: now.Add(-5 * time.Minute).UnixMilli()}
	if s := headlineOf(now, h); s.Headline.Level != "warn" || s.Headline.Past || !strings.Contains(s.String(), "!!!  Earlier: Entries were lost") {
		t.Errorf("it says:\n%s", s)
	}
	h.Exposed = 3
	if s := headlineOf(now, h); s.Headline.Title != "3 slots without a second copy" {
		t.Errorf("it says:\n%s", s)
	}
}

// A node that wakes up drops the others. If they do not say when they started, nobody knows that they have failed.
func TestNoFailureIsClaimedOfAMemberWithoutAReport(t *testing.T) {
	now := time.Now()
	woke := now.Add(-time.Minute).UnixMilli()
	s := headlineOf(now, &health{PausedAt: woke, Failures: []event{{At: woke, Name: "n1", Members: 2}}})
	if got := s.String(); strings.Contains(got, "n1 failed") || !strings.Contains(got, "Earlier: n1 was dropped and came back") {
		t.Errorf("it says:\n%s", got)
	}
}
