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

// A node that was killed, restarted and then stopped in order is not missing. One that is killed again is.
func TestNodeThatFailedHasLeft(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		d := New(nodes[0].Node, Options{}).(*dashboard)
		name, host := nodes[1].Name(), nodes[1].Host
		expect := func(level, want string, listed int) {
			s.T.Helper()
			s.Agreed()
			time.Sleep(2 * step)
			got := d.state(0)
			if text := got.String(); got.Headline.Level != level || !strings.Contains(text, want) || len(got.Nodes) != listed {
				s.T.Errorf("want the level %s, %q and %d nodes in:\n%s", level, want, listed, text)
			}
		}
		s.Crash(false, nodes[1])
		s.Agreed()
		restarted := s.JoinOn(host, name)
		s.BackedUp(1)
		time.Sleep(step) // virtual time stands still otherwise, and the events would have no order
		s.Leave(restarted)
		expect("warn", "Earlier: n2 was dropped, came back and left", 1) // one node has no backups
		s.Crash(false, s.JoinOn(host, name))
		expect("bad", "n2 failed. Not back yet", 2)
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

// The node that tells of a failure may have missed the goodbye, and a leaving node has not said it yet.
func TestFailedNodeThatLeavesIsNotMissing(t *testing.T) {
	now := time.Now()
	failure := &health{Run: 1, Failures: []event{{At: now.Add(-time.Minute).UnixMilli(), Name: "n3", Members: 3}}}
	goodbye := &health{Run: 2, Goodbyes: []event{{At: now.UnixMilli(), Name: "n3"}}}
	if got := headlineOf(now, failure, goodbye).String(); !strings.Contains(got, "Earlier: n3 was dropped, came back and left") {
		t.Errorf("it says:\n%s", got)
	}
	leaving := state{Nodes: []nodeState{{Name: "n3", State: "leaving"}}}
	if leaving.outcomeOf(failure.Failures[0], &recent{}, nil) == away {
		t.Error("a node that is leaving is not back yet")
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
